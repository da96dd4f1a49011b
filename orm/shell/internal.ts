/** The parts of `orm/shell` that other units of the package use. Users cannot import this file. */
export { withErrorCodes } from "./database_command.ts";
export { HISTORY_HELP, runInput, talk } from "./terminal.ts";
