// Runs our clients on any runtime. Its argument has the URLs of the exports, each line of its input
// is a call, and each line of its output is an outcome.
import process from "node:process";
import { createInterface } from "node:readline";
import { call } from "./calls.mjs";

const EXPORTS = JSON.parse(process.argv[2]);
const load = (name) => import(EXPORTS[name]);

for await (const line of createInterface({ input: process.stdin })) {
  const { id, name, input } = JSON.parse(line);
  call(load, name, input).then((outcome) => console.log(JSON.stringify({ id, outcome })));
}
process.exit();
