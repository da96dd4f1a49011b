/** The parts of `cloud` that other units of the package use. Users cannot import this file. */
export { ICON } from "./console/layout.ts";
export { STYLE } from "./console/style.ts";
export { denoArguments, unitSetting, unitWord } from "./stack/program.ts";
