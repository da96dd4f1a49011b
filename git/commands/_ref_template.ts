/**
 * The syntax of a ref's format (git-for-each-ref), which is compiled once into a function.
 *
 * @module
 */
import { unicodeWidth } from "@std/cli/unicode-width";
import { type ByteString, decodeText, trimSpace } from "../_bytes.ts";
import { die } from "../verbs/context.ts";

/** Gives the value of a field, such as `refname:short`. */
type Fields = (name: string) => ByteString;

/** A compiled format. `quote` is applied to its outermost fields and blocks. */
export type RefTemplate = (fields: Fields, quote?: (text: ByteString) => ByteString) => ByteString;

/** Literal text, or a field or block. */
type Piece = ByteString | ((fields: Fields) => ByteString);

const TOKEN = /%\((?<field>[^)]*)(?<closer>\))?|%(?<escaped>%|[0-9a-fA-F]{2})|[^%]+|%/g;
const BLOCK = /^(?<keyword>if|align)(?::(?<argument>.*))?$/s;
const ALIGN_OPTION = /^(?:(?:width=)?(?<width>\d+)|(?:position=)?(?<side>left|middle|right))$/;
/** The share of the padding that comes before the text. */
const LEAD: Readonly<Record<string, number>> = { left: 0, middle: 0.5, right: 1 };
const MAX_NESTING = 500;

/** Pads text with spaces to a number of columns. `lead` is the share that comes first. */
export function padToWidth(text: ByteString, columns: number, lead = 0): ByteString {
  const gap = Math.max(0, columns - unicodeWidth(decodeText(text)));
  const before = Math.floor(gap * lead);
  return " ".repeat(before) + text + " ".repeat(gap - before);
}

/** Compiles the argument of a block into the function that combines the texts of its sections. */
type Combiner = (argument: string) => (sections: ByteString[]) => ByteString;

const aligned: Combiner = (argument) => {
  const options = argument.split(",").map((option) =>
    ALIGN_OPTION.exec(option)?.groups ?? die(`%(align) has no option '${option}'`)
  );
  const last = (name: string) => options.findLast((option) => option[name])?.[name];
  const [columns, lead] = [Number(last("width") ?? 0), LEAD[last("side") ?? "left"]];
  return ([text]) => padToWidth(text!, columns, lead);
};

const conditional: Combiner = (argument) => {
  const { not, wanted } = /^(?<not>not)?equals=(?<wanted>.*)$/s.exec(argument)?.groups ?? {};
  const holds = (text: ByteString) =>
    wanted === undefined ? trimSpace(text) !== "" : (text === wanted) === !not;
  return ([test, yes, no = ""]) => holds(test!) ? yes! : no;
};

/** The blocks, each with the sequences of dividers that may follow its keyword. */
const BLOCKS: Readonly<Record<string, { shapes: string[]; combiner: Combiner }>> = {
  align: { shapes: ["%(end)"], combiner: aligned },
  if: { shapes: ["%(then) %(end)", "%(then) %(else) %(end)"], combiner: conditional },
};
const DIVIDERS = ["%(then)", "%(else)", "%(end)"];

function joined(pieces: readonly Piece[]): RefTemplate {
  return (fields, quote = (text) => text) =>
    pieces.map((piece) => typeof piece === "string" ? piece : quote(piece(fields))).join("");
}

/** Takes tokens, which are in reverse order, as far as the next `%(end)` at this depth. */
function takeSections(
  tokens: RegExpExecArray[],
  depth: number,
): { sections: RefTemplate[]; shape: string } {
  if (depth > MAX_NESTING) die(`The format is nested more than ${MAX_NESTING} deep`);

  const sections: Piece[][] = [[]];
  const dividers: string[] = [];
  while (tokens.length > 0 && dividers.at(-1) !== "%(end)") {
    if (DIVIDERS.includes(tokens.at(-1)![0])) {
      dividers.push(tokens.pop()![0]);
      sections.push([]);
    } else sections.at(-1)!.push(takePiece(tokens, depth));
  }
  return { sections: sections.map(joined), shape: dividers.join(" ") };
}

function takePiece(tokens: RegExpExecArray[], depth: number): Piece {
  const { 0: text, groups } = tokens.pop()!;
  const { field, closer, escaped } = groups!;
  if (escaped !== undefined) {
    return escaped === "%" ? "%" : String.fromCharCode(parseInt(escaped, 16));
  }
  if (field === undefined) return text;
  if (closer === undefined) die(`The format lacks a ')' after ${text}`);

  const { keyword, argument = "" } = BLOCK.exec(field)?.groups ?? {};
  if (keyword === undefined) return (fields) => fields(field);

  const { shapes, combiner } = BLOCKS[keyword]!;
  const { sections, shape } = takeSections(tokens, depth + 1);
  if (!shapes.includes(shape)) die(`${text} must be followed by ${shapes.join(", or by ")}`);

  const combine = combiner(argument);
  return (fields) => combine(sections.map((section) => section(fields)));
}

/** Compiles a format. Fails if its blocks are malformed. */
export function compileRefTemplate(format: ByteString): RefTemplate {
  const { sections, shape } = takeSections([...format.matchAll(TOKEN)].reverse(), 0);
  return shape === "" ? sections[0]! : die(`The format has ${shape} outside %(if) and %(align)`);
}
