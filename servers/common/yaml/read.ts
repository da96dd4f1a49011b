/** Reads a YAML file as plain values. */
import { parseYaml, valueOf, type YamlNode, type YamlScalar } from "./parser.ts";
import { YamlError } from "./scanner.ts";

const SPECIAL_NUMBERS = new Map([
  [".inf", Infinity],
  ["+.inf", Infinity],
  ["-.inf", -Infinity],
  [".nan", NaN],
]);

function isEmpty(node: YamlNode): boolean {
  return node.kind === "scalar" && node.isPlain && node.text === "";
}

function typedValueOf(scalar: YamlScalar): unknown {
  // Compose reads these as numbers, but they are more often passwords or codes.
  if (scalar.tag === undefined && /^0(?:o\d|\d*[89]\d*$)/.test(scalar.text)) return scalar.text;

  const special = scalar.isPlain && scalar.tag === undefined &&
    SPECIAL_NUMBERS.get(scalar.text.toLowerCase());
  if (typeof special === "number") return special;

  const value = valueOf(scalar);
  return value === undefined ? scalar.text : value;
}

function plainOf(node: YamlNode, keepsText: boolean): unknown {
  if (node.tag !== undefined && !/^!(?:$|!)/.test(node.tag)) {
    throw new YamlError("a value that begins with ! needs quotes", node.offset);
  }

  if (node.kind === "list") return node.items.map((item) => plainOf(item, keepsText));
  if (node.kind === "mapping") {
    const entries = [...node.entries];
    return Object.fromEntries(entries.map(([key, { node }]) => [key, plainOf(node, keepsText)]));
  }
  if (isEmpty(node)) return null;
  return keepsText ? node.text : typedValueOf(node);
}

/**
 * Returns the value of a file's only document, or `null` if it has none. With `keepsText`, every
 * scalar that is not empty is a string.
 *
 * @throws {SyntaxError} With the line of the mistake. It never quotes the text.
 */
export function readYaml(source: string, { keepsText = false } = {}): unknown {
  // floor-ignore: YAML itself allows the mark, also in a string
  const text = source.replace(/^\ufeff/, "").replace(/\r\n?/g, "\n");
  try {
    // Generated files often end in a separator, which begins an empty document.
    const [first, second] = parseYaml(text).filter((node) => !isEmpty(node));
    if (second) throw new YamlError("a second document, where one is expected", second.offset);
    return first ? plainOf(first, keepsText) : null;
  } catch (error) {
    if (!(error instanceof YamlError)) throw error;
    throw new SyntaxError(`line ${error.lineIn(text)}: ${error.message}`);
  }
}
