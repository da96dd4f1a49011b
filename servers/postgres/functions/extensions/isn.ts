/** The casts and functions of the extension `isn` (PostgreSQL 15, appendix F.21). */
import { ISN_TYPES, narrowEan } from "../../types/isn.ts";
import { Library } from "../library.ts";

export function defineIsn({ registry }: Library): void {
  const library = new Library(registry, "isn");
  for (const type of ISN_TYPES) {
    const { name } = type;
    library.scalar(`is_valid(${name}) -> bool`, (ean) => !ean.endsWith("!"));
    library.scalar(`make_valid(${name}) -> ${name}`, (ean) => ean.replace("!", ""));
    if (name === "ean13") continue;
    library.cast(`ean13 -> ${name}`, "explicit", (ean) => narrowEan(ean, type));
    // They are implicit here, as that is how numbers of different types are compared.
    library.cast(`${name} -> ean13`, "implicit");
    if (!name.endsWith("13")) continue;
    library.cast(`${name} -> ${name.replace("13", "")}`, "assignment");
    library.cast(`${name.replace("13", "")} -> ${name}`, "implicit");
  }
}
