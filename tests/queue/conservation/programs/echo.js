// Print the arguments, or the lines of standard input; see ../job.sh.

const fs = require('fs');
const readline = require('readline');
const timers = require('timers/promises');

async function main() {
  const messages = process.argv.length > 2 ? process.argv.slice(2) :
    readline.createInterface({ input: process.stdin });
  for await (const message of messages) {
    if (process.env.PAUSE) await timers.setTimeout(1000 * process.env.PAUSE);
    console.log(message);
    if (process.env.ANSWERS) fs.writeSync(3, '0\n');
  }
}

main();
