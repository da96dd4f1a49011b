/** What the command lines of pg_dump, pg_dumpall and pg_restore share. */
import { PostgresError } from "../../../orm/postgres/mod.ts";
import { FileError } from "../_files.ts";
import type { OptionName, Options } from "../_getopt.ts";
import type { Output } from "../_io.ts";
import { readOptions } from "../_options.ts";
import type { Process, Program } from "../_process.ts";
import { Failure } from "../errors.ts";
import { ConnectionLost } from "../postgres/connection.ts";
import { LoginError } from "../postgres/login.ts";
import { formatMessage } from "../postgres/messages.ts";
import { versionOf } from "../postgres/psql.ts";
import { DUMP_OPTIONS } from "./options.ts";

type Name = keyof typeof DUMP_OPTIONS;
export type OptionsOf<Program extends Name> = Options<
  OptionName<keyof typeof DUMP_OPTIONS[Program]>
>;

export type Format = "plain" | "custom" | "directory" | "tar";
const FORMATS: readonly Format[] = ["plain", "custom", "directory", "tar"];

function helpOf(name: Name, operand: string): string {
  const lines = Object.entries(DUMP_OPTIONS[name]).map(([option, letter]) =>
    `  ${letter ? `-${letter},` : "   "} --${option.replace(/=$/, "=VALUE")}\n`
  );
  return `Usage: ${name} [OPTION]...${operand && ` [${operand}]`}\n\n` +
    `These options work as PostgreSQL's manual describes:\n${lines.join("")}`;
}

function failureOf(error: unknown): unknown {
  if (error instanceof PostgresError) return new Failure(`error: ${formatMessage(error.fields)}`);
  if (error instanceof ConnectionLost) {
    return new Failure(`error: ${error.message}the session has been cut off`);
  }
  const isPlain = error instanceof LoginError || error instanceof FileError;
  return isPlain ? new Failure(`error: ${error.message}`) : error;
}

/** @param operand The name of the one operand that the program may have, for its help. */
export function dumpProgram<Chosen extends Name>(
  name: Chosen,
  operand: string,
  run: (process: Process, options: OptionsOf<Chosen>) => Promise<number | void>,
): Program {
  return async (process) => {
    const options = readOptions(name, process) as OptionsOf<Name>;
    if (options.has("help")) return await process.stdout.write(helpOf(name, operand));
    if (options.has("version")) {
      return await process.stdout.write(`${name} (PostgreSQL) ${await versionOf(process)}\n`);
    }

    const extra = options.operands[operand === "" ? 0 : 1];
    if (extra !== undefined) {
      throw new Failure(`error: unexpected argument "${extra}"`);
    }
    return await run(process, options as OptionsOf<Chosen>).catch((error) => {
      throw failureOf(error);
    });
  };
}

/** Returns the format that a name or its first letter stands for. */
export function readFormat(text: string): Format {
  const format = FORMATS.find((name) => [name, name[0]].includes(text.toLowerCase()));
  if (format !== undefined) return format;
  throw new Failure(`error: --format takes ${FORMATS.join(", ")}, and not "${text}"`);
}

/** @throws {Failure} If an option's value is not a whole number in the range. */
export function readInteger(
  option: string,
  text: string | undefined,
  least: number,
  most = 2 ** 31 - 1,
): number | undefined {
  if (text === undefined) return undefined;
  if (/^-?\d+$/.test(text) && Number(text) >= least && Number(text) <= most) return Number(text);
  throw new Failure(
    `error: --${option} takes a number from ${least} to ${most}, and not "${text}"`,
  );
}

/** Opens a file, or standard output for `-` or no path. */
export function openOutput({ files, stdout }: Process, path = "-"): Output {
  return path === "-" || path === "/dev/stdout" ? stdout : files.open(path);
}
