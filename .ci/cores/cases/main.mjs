/** Prints the report of the cases, on a runtime with a command line. */
import process from "node:process";
import { runCases } from "./table.mjs";

console.log(JSON.stringify(await runCases(process.argv[2])));
