// The same as logger.py.
const mark = (name) => require("fs").writeFileSync(name, "");
const end = (name) => process.exit(mark(name));
const finish = () => process.stdout.write('{"msg":"last line"}\n', (error) => end(error ? "failed" : "done"));

process.stdout.on("error", () => end("failed"));
process.on("SIGTERM", () => setTimeout(finish, 2000));
setInterval(() => console.log('{"level":30,"msg":"working"}'), 200);
mark("ready");
