// A worker that joins two programs itself. Node.js uses a socket for that.
const run = (line, stdio) => require("child_process").spawn("sh", ["-c", `exec ${line}`], { stdio });

run(process.env.IMPORT, [run(process.env.EXPORT, "pipe").stdout, "ignore", "ignore"]);
