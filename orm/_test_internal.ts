/** The private parts of `orm` that other units' tests use. */
export { inputLines } from "./_input_lines.ts";
