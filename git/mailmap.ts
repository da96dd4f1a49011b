/**
 * The mailmap (gitmailmap): proper names and addresses for those that commits carry.
 *
 * @module
 */
import { getOrInsert } from "../_internal/get_or_insert.ts";
import { type ByteString, toByteString, trimSpace } from "./_bytes.ts";
import { readTextIfAny } from "./_files.ts";
import { expandHome } from "./config.ts";
import type { Repository } from "./repository.ts";
import { resolveRevision } from "./revision.ts";

/** A line of a mailmap. An empty field matches any name, or replaces nothing. */
interface Rule {
  /** The name in commits, in lower case. */
  readonly alias: ByteString;
  readonly name: ByteString;
  readonly email: ByteString;
}

/** The four forms of a line. In each, the last address is the one that commits carry. */
const RULE =
  /(?<=^|\n)(?!#)(?<name>[^<\n]*)(?!<>)(?:<(?<email>[^>\n]+)>(?<alias>[^<\n]*))?<(?<address>[^>\n]*)>/g;

/**
 * A mapping of names and addresses.
 *
 * @example
 * ```ts
 * import { Mailmap } from "./mailmap.ts";
 * import { assertEquals } from "@std/assert";
 *
 * const mailmap = new Mailmap();
 * mailmap.add("Ada Lovelace <ada@example.com> <ada@old.example>\n");
 * assertEquals(mailmap.lookup("ada", "ada@old.example"), {
 *   name: "Ada Lovelace",
 *   email: "ada@example.com",
 * });
 * ```
 */
export class Mailmap {
  /** The rules in the order of their lines, by the lower-case address that they apply to. */
  readonly #rules = new Map<ByteString, Rule[]>();

  /** Whether it maps nothing. */
  get empty(): boolean {
    return this.#rules.size === 0;
  }

  /** Adds the lines of a mailmap file; later lines win. */
  add(text: ByteString): void {
    for (const { groups } of text.matchAll(RULE)) {
      const { name = "", email = "", alias = "", address = "" } = groups!;
      const rule = { alias: trimSpace(alias).toLowerCase(), name: trimSpace(name), email };
      getOrInsert(this.#rules, address.toLowerCase(), () => []).push(rule);
    }
  }

  /** The proper name and address. */
  lookup(name: ByteString, email: ByteString): { name: ByteString; email: ByteString } {
    const rules = this.#rules.get(email.toLowerCase()) ?? [];
    const exact = rules.findLast(({ alias }) => alias !== "" && alias === name.toLowerCase());
    const applicable = exact === undefined ? rules.filter(({ alias }) => alias === "") : [exact];
    return applicable.reduce(
      (person, rule) => ({ name: rule.name || person.name, email: rule.email || person.email }),
      { name, email },
    );
  }

  /** Maps the name and address of an identity line, and leaves the rest. */
  mapLine(line: ByteString): ByteString {
    const match = /^(.*?) ?<([^>]*)>(.*)$/s.exec(line);
    if (match === null) return line;
    const { name, email } = this.lookup(match[1]!, match[2]!);
    return `${name} <${email}>${match[3]}`;
  }
}

function blobText(repository: Repository, name: ByteString): ByteString | undefined {
  const id = resolveRevision(repository, name);
  const object = id === undefined ? undefined : repository.objects.read(id);
  return object?.type === "blob" ? toByteString(object.data) : undefined;
}

/** Reads `.mailmap`, `mailmap.blob` and `mailmap.file` as one text, in rising precedence. */
export function readMailmap(repository: Repository): Mailmap {
  const { config, bare, environment } = repository;
  const file = config.get("mailmap.file");
  const blob = config.get("mailmap.blob");
  const texts = [
    bare
      ? blob === undefined && blobText(repository, "HEAD:.mailmap")
      : readTextIfAny(repository.worktreePath(".mailmap")),
    blob && blobText(repository, blob),
    file && readTextIfAny(expandHome(file, environment.get("HOME"))),
  ];

  const mailmap = new Mailmap();
  mailmap.add(texts.filter(Boolean).join("\n"));
  return mailmap;
}
