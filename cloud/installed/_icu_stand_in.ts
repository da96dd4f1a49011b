/** ICU in place of a locale that this machine neither has nor can compile. */
import { quote, quoteText } from "../../orm/internal.ts";
import { DEFAULT_NAME } from "../services/postgres/definition.ts";
import type { Postmaster } from "./_postmaster.ts";

const FIRST_WITH_DATLOCALE = 17;

/** Returns `en-US` for `en_US.utf8`. */
export function languageOf(locale: string): string {
  return locale.replace(/[.@].*/, "").replace("_", "-");
}

/**
 * Keeps the stand-in from databases that ask for another locale, and gives it the missing one's names.
 *
 * A new database inherits its template's provider, and only `template0` can be copied with another locale. That is
 * because none of its data depends on one (the manual, "Template Databases"), so its row can simply be changed.
 */
export async function confineStandIn(postmaster: Postmaster, locale: string): Promise<void> {
  const column = postmaster.major >= FIRST_WITH_DATLOCALE ? "datlocale" : "daticulocale";
  await using admin = await postmaster.administer();
  await admin.script(
    `UPDATE pg_database SET datlocprovider = 'c', ${column} = NULL, datcollate = 'C'
    WHERE datname = 'template0'`,
  );

  const bare = locale.replace(/\..*/, "");
  for (const database of [DEFAULT_NAME, "template1"]) {
    await using session = await postmaster.connectTo(database, {
      default_transaction_read_only: "off",
    });
    for (const name of [bare, `${bare}.utf8`]) {
      await session.script(`CREATE COLLATION IF NOT EXISTS pg_catalog.${quote(name)}
        (provider = icu, locale = ${quoteText(languageOf(locale))})`);
    }
  }
}
