/** Programs that select and change lines. */
import { Buffer } from "node:buffer";
import { readOptions } from "../_options.ts";
import { CHARACTER_CLASSES, compile, regexpSource } from "../_patterns.ts";
import { linesOf, openInput, type Process, type Program } from "../_process.ts";
import { decode, unescape } from "../_text.ts";
import { EXIT_CODE, Failure, Unsupported } from "../errors.ts";
import { compareNames } from "../shell/expansion.ts";

const BASE64_COLUMNS = 76;
const ASCII = Array.from({ length: 128 }, (_, code) => String.fromCharCode(code));

export const grep: Program = async (process) => {
  const options = readOptions("grep", process);
  const { operands: paths } = options;
  const patterns = options.has("regexp") ? options.all("regexp") : paths.splice(0, 1);
  if (patterns.length === 0) throw new Failure("no pattern is given", EXIT_CODE.usage);
  let source = patterns.flatMap((pattern) => pattern.split("\n")).map((pattern) =>
    options.has("fixed-strings")
      ? RegExp.escape(pattern)
      : regexpSource(pattern, options.has("extended-regexp"))
  ).join("|");
  if (options.has("line-regexp")) source = `^(?:${source})$`;
  else if (options.has("word-regexp")) source = `(?<!\\w)(?:${source})(?!\\w)`;
  const regexp = compile(source, options.has("ignore-case") ? "gi" : "g");

  let status = 1;
  for (const path of paths.length > 0 ? paths : ["-"]) {
    if (path !== "-" && !process.files.stat(path)) {
      const message = `grep: ${path}: No such file or directory\n`;
      if (!options.has("no-messages")) await process.stderr.write(message);
      status = 2;
      continue;
    }
    const label = paths.length > 1 && !options.has("no-filename") ? `${path}:` : "";
    let count = 0;
    let number = 0;
    for await (const line of openInput(process, path).lines()) {
      number++;
      const matches = line.match(regexp);
      if ((matches === null) !== options.has("invert-match")) continue;
      if (options.has("quiet") || options.has("silent")) return 0;
      const prefix = label + (options.has("line-number") ? `${number}:` : "");
      const shown = options.has("only-matching") ? matches?.filter(Boolean) ?? [] : [line];
      if (!options.has("count")) {
        await process.stdout.write(shown.map((text) => `${prefix}${text}\n`).join(""));
      }
      if (++count === Number(options.get("max-count"))) break;
    }
    if (options.has("count")) await process.stdout.write(`${label}${count}\n`);
    if (count > 0 && status === 1) status = 0;
  }
  return status;
};

/** Expands the ranges and classes in an operand of `tr`. */
function charactersOf(set: string): string[] {
  return [...unescape(set, "c").matchAll(/\[:(?<name>\w+):\]|(?<from>.)-(?<to>.)|./gs)].flatMap(
    ({ 0: written, groups }) => {
      const { name, from, to } = groups!;
      if (name) {
        return ASCII.filter((one) => new RegExp(`[${CHARACTER_CLASSES[name] ?? ""}]`).test(one));
      }
      return from ? ASCII.filter((one) => one >= from && one <= to!) : [written];
    },
  );
}

export const tr: Program = async (process) => {
  const options = readOptions("tr", process);
  const [from, to] = options.operands.map(charactersOf);
  if (!from || options.given.length === 0 && !to) throw new Failure("missing operand");
  const isSelected = (character: string) => from.includes(character) !== options.has("complement");
  const isRepeatable = (character: string) =>
    !options.has("squeeze-repeats") || !(to ? to.includes(character) : isSelected(character));

  let last = "";
  for (let text; (text = await process.stdin.readLines()) !== undefined;) {
    let result = "";
    for (let character of text) {
      if (isSelected(character)) {
        if (options.has("delete")) continue;
        character = to?.[from.lastIndexOf(character)] ?? to?.at(-1) ?? character;
      }
      if (character !== last || isRepeatable(character)) result += character;
      last = character;
    }
    await process.stdout.write(result);
  }
};

/** With an argument, only the variables in that are replaced. */
export const envsubst: Program = async ({ args: [chosen], env, stdin, stdout }) => {
  const names = chosen?.match(/(?<=\$\{?)\w+/g);
  const text = decode(await stdin.readAll());
  await stdout.write(text.replace(/\$(?:[a-z_]\w*|\{[a-z_]\w*\})/gi, (written) => {
    const name = written.replace(/\W/g, "");
    if (chosen !== undefined && !names?.includes(name)) return written;
    return Object.hasOwn(env, name) ? env[name]! : "";
  }));
};

export const cut: Program = async (process) => {
  const options = readOptions("cut", process);
  const list = options.get("fields") ?? options.get("characters") ?? "";
  if (!/^[\d,-]+$/.test(list)) throw new Failure("you must specify a list of characters or fields");
  const ranges = list.split(",").map((range) => range.split("-"));
  const isSelected = (_: string, at: number) =>
    ranges.some(([from, to = from]) => at + 1 >= Number(from) && at < Number(to || Infinity));

  const delimiter = options.has("fields") ? options.get("delimiter") ?? "\t" : "";
  for await (const line of linesOf(process, options.operands)) {
    if (line.includes(delimiter)) {
      await process.stdout.write(`${line.split(delimiter).filter(isSelected).join(delimiter)}\n`);
    } else if (!options.has("only-delimited")) await process.stdout.write(`${line}\n`);
  }
};

/** Reads the arguments of `head` and `tail`. */
function readCount(process: Process): { count: string; path: string; follows: boolean } {
  const options = readOptions("head", process);
  const [path = "-", another] = options.operands;
  const count = options.get("lines") ?? "10";
  if (another !== undefined) throw new Unsupported(`${process.name} with several files`);
  if (!/^[-+]?\d+$/.test(count)) throw new Failure(`invalid number of lines: '${count}'`);
  return { count, path, follows: options.has("follow") };
}

async function allLines(process: Process, path: string): Promise<string[]> {
  return decode(await openInput(process, path).readAll()).match(/[^\n]*\n|[^\n]+/g) ?? [];
}

export const head: Program = async (process) => {
  const { count, path } = readCount(process);
  if (Number(count) < 0) {
    return await process.stdout.write(
      (await allLines(process, path)).slice(0, Number(count)).join(""),
    );
  }
  const input = openInput(process, path);
  for (let left = Number(count), line; left > 0 && (line = await input.readLine()); left--) {
    await process.stdout.write(line);
  }
};

export const tail: Program = async (process) => {
  const { count, path, follows } = readCount(process);
  if (follows) {
    // This is how a container is kept alive.
    if (path !== "/dev/null") throw new Unsupported("tail -f");
    return await process.spawn(["sleep", "infinity"]);
  }
  const lines = await allLines(process, path);
  const start = count[0] === "+" ? Number(count) - 1 : lines.length - Math.abs(Number(count));
  await process.stdout.write(lines.slice(Math.max(start, 0)).join(""));
};

export const wc: Program = async (process) => {
  const options = readOptions("wc", process);
  const [path, another] = options.operands;
  if (options.given.length !== 1 || another) throw new Unsupported("wc with several counts");
  const bytes = await openInput(process, path ?? "-").readAll();
  const count = options.has("bytes")
    ? bytes.length
    : decode(bytes).match(options.has("lines") ? /\n/g : /\S+/g)?.length ?? 0;
  await process.stdout.write(path === undefined ? `${count}\n` : `${count} ${path}\n`);
};

export const sort: Program = async (process) => {
  const options = readOptions("sort", process);
  const lines = await Array.fromAsync(linesOf(process, options.operands));
  lines.sort((a, b) => {
    if (options.has("version-sort")) return a.localeCompare(b, "en", { numeric: true });
    const difference = options.has("numeric-sort") && (parseFloat(a) || 0) - (parseFloat(b) || 0);
    return difference || compareNames(a, b);
  });
  if (options.has("reverse")) lines.reverse();
  const kept = options.has("unique") ? [...new Set(lines)] : lines;
  await process.stdout.write(kept.map((line) => `${line}\n`).join(""));
};

export const base64: Program = async (process) => {
  const options = readOptions("base64", process);
  const bytes = await openInput(process, options.operands[0] ?? "-").readAll();
  if (options.has("decode")) {
    const text = decode(bytes);
    if (/[^A-Za-z\d+/=\n]/.test(text)) throw new Failure("invalid input");
    return await process.stdout.write(Buffer.from(text, "base64"));
  }

  const columns = Number(options.get("wrap") ?? BASE64_COLUMNS);
  const text = Buffer.from(bytes).toString("base64");
  await process.stdout.write(
    columns > 0 ? text.replace(new RegExp(`.{1,${columns}}`, "g"), "$&\n") : text,
  );
};
