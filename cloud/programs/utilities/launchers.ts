/** Programs that wait, or that run another one. */
import { anySignal } from "../../../_internal/any_signal.ts";
import { sleep as wait, systemClock } from "../../../_internal/time.ts";
import { Input } from "../_io.ts";
import { readOptions } from "../_options.ts";
import type { Program } from "../_process.ts";
import { decode, durationMs, unescape } from "../_text.ts";
import { Failure } from "../errors.ts";
import { commandOf } from "./inner_command.ts";

const TIMED_OUT = 124;
const SOME_FAILED = 123;
const XARGS_WORD = /(?:"[^"\n]*"|'[^'\n]*'|\\.|[^\s\\])+/gs;
const XARGS_BATCH = 5_000;

export const sleep: Program = async ({ args, signal }) => {
  if (args.length === 0) throw new Failure("missing operand");
  await wait(args.reduce((sum, arg) => sum + durationMs(arg), 0), { signal });
  signal.throwIfAborted();
};

export const timeout: Program = async (process) => {
  const command = commandOf(process);
  if (command.length === 0) throw new Failure("missing operand", TIMED_OUT + 1);
  const expiry = new AbortController();
  const limitMs = durationMs(process.args.at(-command.length - 1)!) || Infinity;
  const timer = systemClock.after(limitMs, () => expiry.abort());
  using either = anySignal([process.signal, expiry.signal]);
  try {
    return await process.spawn(command, { signal: either.signal });
  } catch (error) {
    if (expiry.signal.aborted) return TIMED_OUT;
    throw error;
  } finally {
    timer.cancel();
  }
};

export const env: Program = async (process) => {
  const options = readOptions("env", process);
  const command = commandOf(process);
  const variables = new Map(options.has("ignore-environment") ? [] : Object.entries(process.env));
  for (const name of options.all("unset")) variables.delete(name);
  for (const pair of options.operands.slice(0, options.operands.length - command.length)) {
    variables.set(pair.slice(0, pair.indexOf("=")), pair.slice(pair.indexOf("=") + 1));
  }
  return await process.spawn(command.length > 0 ? command : ["printenv"], {
    env: Object.fromEntries(variables),
  });
};

export const nohup: Program = (process) => process.spawn(commandOf(process));

export const gosu: Program = (process) =>
  process.spawn(commandOf(process), { user: process.args[0]?.split(":")[0] ?? "" });

export const su: Program = (process) => {
  const user = readOptions("su", process).operands.find((operand) => operand !== "-") ?? "root";
  return process.spawn(commandOf(process), { user });
};

function unquote(word: string): string {
  return word.replace(/"([^"]*)"|'([^']*)'|\\(.)/gs, "$1$2$3");
}

export const xargs: Program = async (process) => {
  const options = readOptions("xargs", process);
  const command = options.operands.length > 0 ? options.operands : ["echo"];
  const text = decode(await process.stdin.readAll());
  const delimiter = options.has("null") ? "\0" : unescape(options.get("delimiter") ?? "", "c");
  const placeholder = options.get("replace");

  const records = text.split(delimiter || "\n").filter((record) => record.trim() !== "");
  const lines = records.map((record) => {
    if (delimiter) return [record];
    return (placeholder ? [record.trimStart()] : record.match(XARGS_WORD) ?? []).map(unquote);
  });
  const groups = options.has("max-lines") ? lines : lines.flat().map((word) => [word]);
  const size = placeholder
    ? 1
    : Number(options.get("max-lines") ?? options.get("max-args") ?? XARGS_BATCH);
  if (!(size >= 1)) throw new Failure("invalid number");

  let status = 0;
  const runsEmpty = !options.has("no-run-if-empty") && !placeholder;
  for (let at = 0; at < Math.max(groups.length, Number(runsEmpty)); at += size) {
    const words = groups.slice(at, at + size).flat();
    const argv = placeholder
      ? command.map((word) => word.replaceAll(placeholder, () => words[0]!))
      : [...command, ...words];
    if (await process.spawn(argv, { stdin: Input.of("") }) !== 0) status = SOME_FAILED;
  }
  return status;
};
