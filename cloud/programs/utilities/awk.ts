/** `awk` with one rule that prints fields: `/pattern/ { print $1, "text" }`. */
import { readOptions } from "../_options.ts";
import { compile, regexpSource } from "../_patterns.ts";
import { linesOf, type Process, type Program } from "../_process.ts";
import { unescape } from "../_text.ts";
import { Unsupported } from "../errors.ts";

const RULE =
  /^\s*(?:\/(?<pattern>(?:[^/\\]|\\.)*)\/|NR\s*==\s*(?<row>\d+))?\s*(?:\{\s*print\b(?<items>[^}]*?);?\s*\}\s*)?$/;
const ITEM = /\$(?:\d+|NF)|"(?:[^"\\]|\\.)*"|,/g;

interface AwkProgram {
  readonly separator: RegExp | undefined;
  readonly items: readonly string[];
  readonly paths: readonly string[];
  selects(line: string, number: number): boolean;
}

/** @throws {Unsupported} For any other program. */
export function parseAwk(call: Pick<Process, "name" | "args">): AwkProgram {
  const options = readOptions("awk", call);
  const [text = "", ...paths] = options.operands;
  const rule = RULE.exec(text)?.groups;
  if (rule === undefined || rule.items?.replace(ITEM, "").trim()) {
    throw new Unsupported(`awk '${text}'`);
  }

  const written = unescape(options.get("field-separator") ?? " ", "c");
  const source = written.length === 1 ? RegExp.escape(written) : regexpSource(written, true);
  const pattern = compile(regexpSource(rule.pattern ?? "", true));
  return {
    separator: written === " " ? undefined : compile(source),
    items: rule.items?.match(ITEM) ?? ["$0"],
    paths,
    selects: (line, number) => rule.row ? number === Number(rule.row) : pattern.test(line),
  };
}

export const awk: Program = async (process) => {
  const { separator, items, paths, selects } = parseAwk(process);
  let number = 0;
  for await (const line of linesOf(process, paths)) {
    if (!selects(line, ++number)) continue;
    const fields = [line, ...separator ? line.split(separator) : line.match(/[^ \t]+/g) ?? []];
    const texts = items.map((item) => {
      if (item[0] !== "$") return item === "," ? " " : unescape(item.slice(1, -1), "c");
      return fields.at(item === "$NF" ? -1 : Number(item.slice(1))) ?? "";
    });
    await process.stdout.write(`${texts.join("")}\n`);
  }
};
