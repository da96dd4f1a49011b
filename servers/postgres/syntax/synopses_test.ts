/**
 * Valid syntax either works or fails with 0A000. `testdata/synopses.cases` has each clause and option of the
 * synopses in PostgreSQL 18's reference. To record it, set `GROUNDWORK_INCUMBENT` as for `cases_test.ts`.
 */
import { recordedCases, type Session } from "../../../_internal/testing/recorded_cases.ts";
import { DATABASE, type Server, SqlSession } from "../_test_cases.ts";
import { startPostgres } from "../_test_incumbent.ts";
import { Engine } from "../mod.ts";

const VERSION = 18;
/** An error that blames the spelling of a statement, or the server. */
const MISUNDERSTOOD = /^ERROR (?:42601|XX000|.*(?:not |un)recognized).*/m;
const ANY_ERROR = /^ERROR .*/m;

/** A step that is rolled back shows only such an error, and a step of the setup shows any. */
function sessionOn(server: Server): Session {
  const session = new SqlSession(server);
  return {
    async run(input) {
      const shown = input.startsWith("?") ? MISUNDERSTOOD : ANY_ERROR;
      return shown.exec(await session.run(input))?.[0] ?? "";
    },
    [Symbol.asyncDispose]: () => session[Symbol.asyncDispose](),
  };
}

recordedCases("the engine recognizes the syntax of PostgreSQL", {
  folder: new URL("testdata/", import.meta.url),
  startOurs: async () =>
    sessionOn(await Engine.open(undefined, { version: VERSION, database: DATABASE })),
  startIncumbent: async (_, folders) =>
    sessionOn(await startPostgres({ version: VERSION }, folders)),
});
