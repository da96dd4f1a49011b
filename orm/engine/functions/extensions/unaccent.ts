/** The functions of the extension `unaccent` (PostgreSQL 15, appendix F.48). */
import { lexize, searchDefinition } from "../../text_search/dictionaries.ts";
import { unaccent } from "../../text_search/unaccent.ts";
import { Library, STABLE } from "../library.ts";

export function defineUnaccent({ registry }: Library): void {
  const library = new Library(registry, "unaccent");
  library.scalar("unaccent(text) -> text", unaccent, STABLE);
  library.contextual("unaccent(regdictionary, text) -> text", (context, oid, text) => {
    const dictionary = searchDefinition(context, "text search dictionary", oid);
    return dictionary.template === "unaccent" ? unaccent(text) : lexize(dictionary, text) || text;
  });
}
