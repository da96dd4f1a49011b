/** The private parts of `orm` that other units' tests use. */
export { inputLines } from "./shell/input_lines.ts";
