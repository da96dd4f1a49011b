/**
 * The settings and variables that a program gives to `Git`.
 *
 * @module
 */
import { encodeText } from "../_bytes.ts";
import { canonicalKey, editConfig, parseConfig, updateConfigFile } from "../config.ts";
import type { Context } from "../verbs/context.ts";
import { type ConfigValue, misuse } from "./signatures.ts";

/** The entries that have a value, as text. */
export function textEntries(
  values: Readonly<Record<string, ConfigValue | undefined>>,
): [string, string][] {
  const given = Object.entries(values).filter(([, value]) => value !== undefined);
  return given.map(([key, value]) => [key, String(value)]);
}

/** Replaces the values of a key in the repository's file. Only an array may replace several. */
export function storeSetting(
  { repo }: Context,
  key: string,
  value: ConfigValue | readonly ConfigValue[] = [],
): void {
  const path = `${repo.paths.commonDir}/config`;
  const origin = `file ${path}`;
  const name = encodeText(key);
  const canonical = canonicalKey(name);
  const [first, ...others] = [value].flat().map((item) => encodeText(String(item)));

  updateConfigFile(path, (text) => {
    const count = parseConfig(text, origin).filter((token) => token.key === canonical).length;
    if (count > 1 && !Array.isArray(value)) {
      throw misuse("setConfig", `'${name}' has ${count} values; pass an array to replace them all`);
    }

    let edited = editConfig(text, origin, name, first, { all: true }).text;
    for (const other of others) {
      edited = editConfig(edited, origin, name, other, { add: true }).text;
    }
    return edited;
  });
}
