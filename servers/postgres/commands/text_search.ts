// CREATE TEXT SEARCH CONFIGURATION and DICTIONARY, and changes of mappings.
import { LANGUAGES } from "../../common/stemmers/stop_words.ts";
import type { SearchConfiguration } from "../catalog/objects.ts";
import { findSearchObject } from "../catalog/text_search.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import { nameText, type Of } from "../syntax/ast.ts";
import type { MappingChange, SearchCreation } from "../syntax/text_search.ts";
import { TOKEN_IDS } from "../text_search/token_types.ts";
import { invalidParameter } from "../types/errors.ts";
import { placeFor, saveObject, skipping } from "./catalog_changes.ts";
import type { CommandContext } from "./context.ts";
import { refuseLackingMember } from "../catalog/extensions.ts";
import { CORE } from "../catalog/names.ts";
import { SEARCH_LANGUAGES } from "../types/regconfig.ts";

const ANY_VALUE = /./;
const oneOf = (names: readonly string[]) => new RegExp(`^(?:${names.join("|")})$`);

/** The values that the parameters of each template can have. Any other would name a file of PostgreSQL's. */
const PARAMETERS = {
  simple: { stopwords: oneOf(LANGUAGES), accept: /^(?:true|false|on|off|[01])$/i },
  snowball: {
    stopwords: oneOf(LANGUAGES),
    language: new RegExp(oneOf(SEARCH_LANGUAGES), "i"),
  },
  unaccent: { rules: /^unaccent$/ },
  // These read files. Their dictionaries can be defined and mapped, and fail when they get a word.
  ispell: { dictfile: ANY_VALUE, afffile: ANY_VALUE, stopwords: ANY_VALUE },
  synonym: { synonyms: ANY_VALUE, casesensitive: ANY_VALUE },
  thesaurus: { dictfile: ANY_VALUE, dictionary: ANY_VALUE },
};

export function createSearchConfiguration(
  backend: CommandContext,
  { name, from, source }: Of<SearchCreation, "createSearchConfiguration">,
): void {
  const kind = "text search configuration";
  if (from === "parser" && !/^(?:pg_catalog\.)?default$/.test(nameText(source))) {
    throw new SqlError("42704", `text search parser "${nameText(source)}" does not exist`);
  }
  const mappings = from === "copy" ? findSearchObject(backend.names, kind, source).mappings : {};
  saveObject(backend, { kind, ...placeFor(backend, name), mappings });
}

export function createSearchDictionary(
  backend: CommandContext,
  { name, template: written, parameters }: Of<SearchCreation, "createSearchDictionary">,
): void {
  if (!written) throw new SqlError("42P17", "text search template is required");
  const subject = `text search template "${nameText(written)}"`;
  refuseLackingMember(backend.names, "text search template", written);
  const template = written.name as keyof typeof PARAMETERS;
  if (
    !Object.hasOwn(PARAMETERS, template) ||
    !backend.names.providers(written.schema).includes(template === "unaccent" ? template : CORE)
  ) throw new SqlError("42704", `${subject} does not exist`);
  const allowed = new Map(Object.entries(PARAMETERS[template]));
  for (const [key, value] of Object.entries(parameters)) {
    if (!allowed.has(key)) {
      throw invalidParameter(`unrecognized ${template} dictionary parameter: "${key}"`);
    }
    if (!allowed.get(key)!.test(value)) throw unsupported(`${key} "${value}" of a dictionary`);
  }
  if (template === "snowball" && !parameters.language) {
    throw invalidParameter("missing Language parameter");
  }
  if (template === "unaccent" && !parameters.rules) {
    throw invalidParameter("missing Rules parameter");
  }
  saveObject(backend, {
    kind: "text search dictionary",
    ...placeFor(backend, name),
    template,
    parameters,
  });
}

export function changeMappings(
  backend: CommandContext,
  configuration: SearchConfiguration,
  { verb, tokens, dictionaries, ifExists }: MappingChange,
): void {
  const unknown = tokens?.find((token) => !TOKEN_IDS.has(token));
  if (unknown) throw invalidParameter(`token type "${unknown}" does not exist`);
  const oids = dictionaries.map((name) =>
    findSearchObject(backend.names, "text search dictionary", name).oid
  );
  const mappings = { ...configuration.mappings };
  for (const token of new Set(tokens ?? TOKEN_IDS.keys())) {
    const id = TOKEN_IDS.get(token)!, old = mappings[id];
    const subject = `mapping for token type "${token}"`;
    if (verb === "replace") {
      if (old) mappings[id] = old.map((oid) => oid === oids[0] ? oids[1]! : oid);
    } else if (verb !== "drop") {
      if (old && verb === "add") throw new SqlError("23505", `${subject} already exists`);
      mappings[id] = oids;
    } else if (old) delete mappings[id];
    else if (ifExists) skipping(backend, "00000", `${subject} does not exist`);
    else throw new SqlError("42704", `${subject} does not exist`);
  }
  saveObject(backend, { ...configuration, mappings });
}
