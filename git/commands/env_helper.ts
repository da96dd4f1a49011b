/**
 * `env--helper`: variables of the environment read as settings.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { notBoolean, parseBool, parseInt64 } from "../config.ts";
import { die, Exit } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { parseOptions, usageError } from "../verbs/option_parser.ts";

/** `git env--helper`, which Git's own scripts use to read switches. */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    [
      { names: ["type"], kind: "value" },
      { names: ["default"], kind: "value" },
      { names: ["exit-code"] },
    ],
    "git env--helper --type=(bool | ulong) [options] VARIABLE",
  );
  const name = o.rest[0];
  const type = o.text("type");
  if (name === undefined || (type !== "bool" && type !== "ulong")) {
    throw usageError("", "git env--helper --type=(bool | ulong) [options] VARIABLE");
  }
  const fallback = o.text("default");
  const check = (text: ByteString): number => {
    if (type === "bool") {
      const value = parseBool(text);
      if (value === undefined) die(notBoolean(name, text));
      return value ? 1 : 0;
    }
    const value = parseInt64(text);
    if (value === undefined) die(`Expected a whole number, not '${text}'`);
    return value;
  };
  if (fallback !== undefined && type === "bool" && parseBool(fallback) === undefined) {
    throw new Exit(
      129,
      `error: With --type=bool, --default must be true or false, not '${fallback}'\n`,
    );
  }
  const text = cli.env.get(name);
  const value = text === undefined
    ? check(fallback ?? (type === "bool" ? "false" : "0"))
    : check(text);
  if (!o.flag("exit-code")) cli.out(type === "bool" ? `${value !== 0}\n` : `${value}\n`);
  return value !== 0 ? 0 : 1;
}
