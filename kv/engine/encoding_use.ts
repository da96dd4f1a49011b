/** The encodings that a store records for a namespace, so that no program reads its entries with others. */
import { codecs } from "../codec.ts";
import { DatabaseOptionsError } from "../errors.ts";

/** An encoding that a namespace was opened with. */
export interface EncodingUse {
  /** The names of the namespace and of those around it, joined by `!`. */
  readonly namespace: string;
  readonly option: "keyEncoding" | "valueEncoding";
  readonly encoding: string;
}

/** `bytes` and `hex` show any entry as it is, and a program's own codec may wrap any of these. */
const RECORDED = ["utf8", "json", "structured", "number", "bigint", "tuple"] as const;

/** Returns those of a namespace's encodings that are recorded. Each is given as a name or a codec. */
export function usesOf(path: readonly string[], key: unknown, value: unknown): EncodingUse[] {
  const namespace = path.join("!");
  const uses: EncodingUse[] = [];
  for (const [option, given] of [["keyEncoding", key], ["valueEncoding", value]] as const) {
    const encoding = RECORDED.find((name) => given === name || given === codecs[name]);
    if (encoding !== undefined) uses.push({ namespace, option, encoding });
  }
  return uses;
}

/** Returns the error for a namespace that has entries in the `recorded` encoding. */
export function otherEncodingError(
  { namespace, option, encoding }: EncodingUse,
  recorded: string,
): DatabaseOptionsError {
  return new DatabaseOptionsError(
    `Cannot use the namespace "${namespace}" with \`${option}: "${encoding}"\`: its entries ` +
      `were written with "${recorded}". Copy them to a new namespace, or clear this one`,
  );
}

/** Refuses a batch or a transaction that writes one namespace with different encodings. */
export function refuseMixed(uses: Iterable<EncodingUse>): void {
  const first = new Map<string, string>();
  for (const use of uses) {
    const name = `${use.option} ${use.namespace}`;
    const encoding = first.get(name) ?? use.encoding;
    if (encoding !== use.encoding) throw otherEncodingError(use, encoding);
    first.set(name, encoding);
  }
}
