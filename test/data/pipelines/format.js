// An application's own log formatter.
require("readline").createInterface({ input: process.stdin }).on("line", (line) => console.log(JSON.parse(line).msg));
