/** The parts of `parser/regexp` that other units of the package use. Users cannot import this file. */
export {
  acceptAlike,
  BEYOND,
  buildTable,
  type DfaTable,
  type Range,
  rangeSet,
  wideClass,
} from "./_table.ts";
export { isNullable, type RegexpNode } from "./_tree.ts";
