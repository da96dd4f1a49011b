// Text search configurations and dictionaries.
import type { Name } from "./ast.ts";
import { identifier, label, optionValue, type Parser, qualifiedName, toName } from "./parser.ts";

export type SearchCreation =
  | { kind: "createSearchConfiguration"; name: Name; from: "copy" | "parser"; source: Name }
  | {
    kind: "createSearchDictionary";
    name: Name;
    template: Name | undefined;
    parameters: Record<string, string>;
  };

/** Without `tokens`, REPLACE applies to all token types. It has the old and the new dictionary. */
export interface MappingChange {
  kind: "mapping";
  verb: "add" | "alter" | "replace" | "drop";
  ifExists: boolean;
  tokens: string[] | undefined;
  dictionaries: Name[];
}

/** A name in an option, where it may be a string or a keyword. */
function optionName(p: Parser): Name {
  const names = p.peek().kind === "string" ? p.next().text.split(".") : [label(p)];
  while (p.accept(".")) names.push(label(p));
  return toName(names);
}

export function createSearchConfiguration(p: Parser): SearchCreation {
  const name = qualifiedName(p);
  return p.parenthesized(() => ({
    kind: "createSearchConfiguration",
    name,
    from: p.choose("copy", "parser") ?? p.fail(),
    source: p.required("=", optionName),
  }));
}

export function createSearchDictionary(p: Parser): SearchCreation {
  const name = qualifiedName(p);
  let template: Name | undefined;
  const parameters = p.tuple(() => {
    if (!p.accept("template =")) return [[label(p), p.optional("=", optionValue) ?? "true"]];
    template = optionName(p);
    return [];
  });
  return {
    kind: "createSearchDictionary",
    name,
    template,
    parameters: Object.fromEntries(parameters.flat()),
  };
}

export function mappingChange(p: Parser): MappingChange {
  const verb = p.choose("add", "alter", "drop") ?? p.fail();
  p.expect("mapping");
  const ifExists = verb === "drop" && p.accept("if exists");
  const tokens = verb === "alter" && p.at("replace")
    ? undefined
    : p.required("for", () => p.list(identifier));
  const head = { kind: "mapping", ifExists, tokens } as const;
  const dictionary = () => ({ ...qualifiedName(p), pos: undefined });
  if (verb === "alter" && p.accept("replace")) {
    return {
      ...head,
      verb: "replace",
      dictionaries: [dictionary(), p.required("with", dictionary)],
    };
  }
  return {
    ...head,
    verb,
    dictionaries: verb === "drop" ? [] : p.required("with", () => p.list(dictionary)),
  };
}
