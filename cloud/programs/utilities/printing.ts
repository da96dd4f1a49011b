/** Programs that print what their arguments say. */
import { posix } from "node:path";
import { systemClock } from "../../../_internal/time.ts";
import { readOptions } from "../_options.ts";
import type { Program } from "../_process.ts";
import { unescape } from "../_text.ts";
import { Failure, Unsupported } from "../errors.ts";
import { calculate } from "../shell/arithmetic.ts";
import { Scope } from "../shell/scope.ts";

const CONVERSION =
  /%(?<flags>[-+ 0#]*)(?<width>\d{0,5})(?:\.(?<precision>\d{0,2}))?(?<type>.?)|[^%]+/gs;
const RADIXES: Readonly<Record<string, number>> = { d: 10, i: 10, u: 10, o: 8, x: 16, X: 16 };
const MAX_SEQUENCE = 10_000_000;

export const echo: Program = ({ args, stdout }) => {
  const start = args.findIndex((arg) => !/^-[neE]+$/.test(arg));
  const flags = (start < 0 ? args : args.slice(0, start)).join("");
  const text = (start < 0 ? "" : args.slice(start).join(" ")) + (flags.includes("n") ? "" : "\n");
  const hasEscapes = flags.lastIndexOf("e") > flags.lastIndexOf("E");
  return stdout.write(hasEscapes ? unescape(text.split(/(?<!\\)\\c/)[0]!, "echo") : text);
};

function convert(type: string, value: string, precision: number | undefined): string {
  if (type === "s") return value.slice(0, precision);
  if (type === "b") return unescape(value, "echo");
  if (type === "c") return value.slice(0, 1);
  if (type === "q") return value.replace(/[^\w%+./:=@\u0080-\uffff-]/g, "\\$&") || "''";
  if (type === "f" && !Number.isNaN(Number(value))) return Number(value).toFixed(precision ?? 6);
  if (type !== "f" && RADIXES[type] === undefined) throw new Unsupported(`printf %${type}`);

  if (!/^\s*(?:[-+]?\d+|0x[\da-f]+)?$/i.test(value)) throw new Failure(`${value}: invalid number`);
  const digits = BigInt(value).toString(RADIXES[type]).padStart(precision ?? 0, "0");
  return type === "X" ? digits.toUpperCase() : digits;
}

export const printf: Program = async ({ args, stdout }) => {
  const [format, ...values] = args[0] === "--" ? args.slice(1) : args;
  if (format === undefined) throw new Failure("usage: printf format [arguments]", 2);
  if (format === "-v") throw new Unsupported("printf -v");

  // The format is used again while values are left.
  let used = 0;
  do {
    let text = "";
    for (const { 0: written, groups } of format.matchAll(CONVERSION)) {
      const { flags = "", width, precision, type } = groups!;
      if (type === undefined || type === "%") {
        text += type ?? unescape(written, "c");
        continue;
      }
      const value = convert(type, values[used++] ?? "", precision ? Number(precision) : undefined);
      if (flags.includes("-")) text += value.padEnd(Number(width));
      else text += value.padStart(Number(width), flags.includes("0") ? "0" : " ");
    }
    await stdout.write(text);
  } while (used > 0 && used < values.length);
};

export const seq: Program = async ({ args, stdout }) => {
  const option = args.find((arg) => /^-[-a-z]/.test(arg));
  if (option !== undefined) throw new Unsupported(`seq ${option}`);
  const numbers = args.map(Number);
  const last = numbers.pop();
  const [first = 1, step = 1] = numbers;
  const count = Math.floor((last! - first) / step) + 1;
  if (!(count <= MAX_SEQUENCE)) throw new Failure(`invalid operands: ${args.join(" ")}`);
  await stdout.write(Array.from({ length: count }, (_, at) => `${first + at * step}\n`).join(""));
};

/** Has only arithmetic. */
export const expr: Program = async ({ args, files, stdout }) => {
  const text = args.map((arg) => arg.replace(/^0+(?=\d)/, "")).join(" ");
  if (!/^-?\d+(?: [-+*/%] -?\d+)*$/.test(text)) throw new Unsupported(`expr ${text}`);
  const result = calculate(text, new Scope(files));
  await stdout.write(`${result}\n`);
  return Number(result === 0n);
};

export const basename: Program = ({ args: [path = "", suffix], stdout }) =>
  stdout.write(`${posix.basename(path, suffix)}\n`);

export const dirname: Program = ({ args, stdout }) =>
  stdout.write(`${posix.dirname(args.at(-1) ?? "")}\n`);

export const pwd: Program = ({ files, stdout }) => stdout.write(`${files.workingDir}\n`);

export const whoami: Program = ({ user, stdout }) => stdout.write(`${user}\n`);

/** Prints a name or an address under which the container reaches itself. */
export const hostname: Program = (process) =>
  process.stdout.write(
    readOptions("hostname", process).has("ip-address") ? "127.0.0.1\n" : "localhost\n",
  );

export const printenv: Program = async ({ args, env, stdout }) => {
  const found = args.filter((name) => Object.hasOwn(env, name));
  const lines = args.length > 0
    ? found.map((name) => env[name])
    : Object.entries(env).map((pair) => pair.join("="));
  await stdout.write(lines.map((line) => `${line}\n`).join(""));
  return Number(found.length < args.length);
};

/** Prints the time in UTC, which the images have. */
export const date: Program = (process) => {
  const options = readOptions("date", process);
  const now = new Date(systemClock.now());
  const iso = now.toISOString();
  const [a, d, b, Y, T] = now.toUTCString().split(/,? /) as [
    string,
    string,
    string,
    string,
    string,
  ];
  const [H, M, S] = T.split(":");
  const fields: Record<string, string | undefined> = {
    a,
    b,
    d,
    H,
    M,
    S,
    T,
    Y,
    "%": "%",
    Z: "UTC",
    z: "+0000",
    e: d.replace(/^0/, " "),
    F: iso.slice(0, "YYYY-MM-DD".length),
    m: iso.split("-")[1],
    N: `${iso.slice(-4, -1)}000000`,
    s: String(Math.floor(now.getTime() / 1000)),
    y: Y.slice(2),
  };
  const [format = options.has("iso-8601") ? "+%FT%T+00:00" : "+%a %b %e %T %Z %Y"] =
    options.operands;
  const text = format.slice(1).replace(/%(.)/g, (written, letter) => {
    if (fields[letter] === undefined) throw new Unsupported(`date ${written}`);
    return fields[letter];
  });
  return process.stdout.write(`${text}\n`);
};
