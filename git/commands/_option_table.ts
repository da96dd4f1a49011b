/**
 * Options that several commands take in turn, each leaving the rest to the next.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";

/** An option as it was given. */
interface GivenOption {
  cli: Cli;
  name: ByteString;
  /** The text after `=`, or the letter of a short option. */
  inline: ByteString | undefined;
  /** That, or else the next argument. */
  value(): ByteString;
}

/**
 * Makes a parser that applies the options it knows and returns the others. Keys are the names of one
 * option, separated by spaces. A short option whose handler reads nothing may be bundled.
 */
export function optionTable<T>(
  handlers: Record<string, (target: T, option: GivenOption) => unknown>,
): (cli: Cli, target: T, args: readonly ByteString[]) => ByteString[] {
  const byName = new Map(
    Object.entries(handlers).flatMap(([names, handler]) =>
      names.split(" ").map((name) => [name, handler])
    ),
  );
  return (cli, target, [...args]) => {
    const rest: ByteString[] = [];
    for (let word = args.shift(); word !== undefined; word = args.shift()) {
      if (word === "--") return [...rest, word, ...args];
      const [, name = "", inline] = /^(--[^=]*)(?:=(.*))?$/s.exec(word) ??
        /^(-.)(.+)?$/s.exec(word) ?? [];
      const handler = byName.get(name);
      const bundled = name.length === 2 && inline !== undefined && (handler?.length ?? 0) < 2;
      if (handler === undefined || (bundled && !byName.has(`-${inline[0]}`))) rest.push(word);
      else {
        if (bundled) args.unshift(`-${inline}`);
        handler(target, {
          cli,
          name,
          inline,
          value: () => inline ?? args.shift() ?? die(`The option ${name} needs a value`),
        });
      }
    }
    return rest;
  };
}
