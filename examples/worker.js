// Print the size of each file: qpop -f --worker jobs node worker.js
"use strict";
const fs = require("fs");
const write = require("util").promisify(process.stdout.write).bind(process.stdout);

let input = ""; // not readline, which also ends a line at \r
process.stdin.setEncoding("utf8").on("data", async (chunk) => {
  input += chunk;
  if (!chunk.endsWith("\n")) return;
  const file = input.slice(0, -1); // the next one comes after the answer
  input = "";
  try {
    await write(`${(await fs.promises.stat(file)).size}\n`);
    fs.writeSync(3, "0\n");
  } catch (error) {
    fs.writeSync(3, `1 ${error.code}\n`);
  }
});
