/** The functions of the extension `unaccent` (PostgreSQL 15, appendix F.48). */
import { lexize, searchDefinition } from "../../text_search/dictionaries.ts";
import { unaccent } from "../../text_search/unaccent.ts";
import { Library } from "../library.ts";

export function defineUnaccent({ registry }: Library): void {
  const library = new Library(registry, "unaccent");
  library.contextual("unaccent(text) -> text", ({ version }, text) => unaccent(text, version));
  library.contextual("unaccent(regdictionary, text) -> text", (context, oid, text) => {
    const dictionary = searchDefinition(context, "text search dictionary", oid);
    return dictionary.template === "unaccent"
      ? unaccent(text, context.version)
      : lexize(dictionary, text, context.version) || text;
  });
}
