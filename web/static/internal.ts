/** The parts of `web/static` that other units of the package use. Users cannot import this file. */
export {
  evaluatePreconditions,
  parseHttpDate,
  rangeApplies,
  type Validators,
} from "./_conditional.ts";
export { parseRange } from "./_range.ts";
export type { StaticFilesOptions } from "./static.ts";
