/**
 * Parsing of command lines.
 *
 * @deprecated These are the package's own helpers. They keep working, but get no additions.
 * @internal
 * @module
 */
export {
  type ArgumentNames,
  type Arguments,
  didYouMean,
  isBrokenPipe,
  printable,
  readArguments,
  readNumber,
  readPort,
  readSize,
  runCommand,
  UsageError,
  VERSION,
} from "../_internal/cli/command_line.ts";
