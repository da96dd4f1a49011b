// @ts-nocheck: tests need no type annotations
import { assert, assertEquals } from "@std/assert";
import { existsSync } from "node:fs";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { projectWith } from "../compose/_test_project.ts";
import { PROGRAMS } from "../installed/_test_programs.ts";
import { DIFFERENCES, MISSING } from "./_test_differences.ts";

const IS_POSSIBLE = PROGRAMS.postgres?.version.startsWith("15.") &&
  PROGRAMS.redis?.version.startsWith("7.0.") && existsSync("/usr/share/i18n/locales/en_US");
const REASON = IS_POSSIBLE ? "" : " (needs PostgreSQL 15, Redis 7.0 and glibc's locales)";

const ROWS =
  `SELECT json_object_agg(name, setting) FROM (SELECT name, setting FROM pg_settings UNION ALL
  SELECT datname || '/' || key, coalesce(value, 'null') FROM pg_database d, json_each_text(to_json(d))) t`;
const VARIABLES = {
  TZ: "Asia/Tokyo",
  POSTGRES_USER: "app",
  POSTGRES_PASSWORD: "secret",
  POSTGRES_DB: "shop",
};
const FILES = {
  "show.sh": `psql -Atc "${ROWS}"; redis-cli -u "$REDIS_URL" CONFIG GET '*'`,
  "compose.yaml": JSON.stringify({
    services: {
      db: {
        image: "postgres:15",
        environment: VARIABLES,
        command: "-c max_connections=30 -c wal_level=logical",
      },
      cache: { image: "redis:7.0", command: "--maxmemory 10mb --appendonly yes" },
    },
  }),
  ".github/workflows/ci.yml": JSON.stringify({
    jobs: {
      test: {
        "runs-on": "ubuntu-latest",
        services: {
          db: { image: "postgres:15", env: { ...VARIABLES, POSTGRES_INITDB_ARGS: "--lc-ctype=C" } },
          cache: { image: "redis:7.0-alpine" },
        },
        steps: [{ run: "sh show.sh" }],
      },
    },
  }),
};
const SOURCES = [
  { title: "named services", words: "postgres redis", hasImage: false },
  { title: "a Compose file", words: "--compose", hasImage: true },
  { title: "a job", words: "--job test", hasImage: true },
];

async function readRows(project, words) {
  const [json, ...lines] = (await project.ok(`${words} -- sh -e show.sh`)).split("\n").slice(0, -1);
  const pairs = lines.flatMap((name, index) => index % 2 === 0 ? [[name, lines[index + 1]]] : []);
  return { postgres: JSON.parse(json), redis: Object.fromEntries(pairs) };
}

function fits(value, expected) {
  return expected instanceof RegExp ? expected.test(value) : value === expected;
}

/** Returns the differences that the table lacks, and its entries that are no longer true. */
function compare(ours, installed, known) {
  const expected = new Map(known.flatMap(({ rows }) => Object.entries(rows)));
  const gone = new Set(known.flatMap(({ rows, varies }) => varies ? [] : Object.keys(rows)));
  const unexplained = [];

  for (const row of Object.keys({ ...ours, ...installed })) {
    const values = [ours[row] ?? MISSING, installed[row] ?? MISSING];
    if (values[0] === values[1]) continue;

    const name = row.split("/").at(-1);
    if (values.every((value, side) => fits(value, expected.get(name)?.[side]))) gone.delete(name);
    else unexplained.push(`${row}: ${values.join(" | ")}`);
  }
  return { unexplained, gone: [...gone] };
}

ifAllowed.test(
  `run and run --real differ only as the table says${REASON}`,
  { ignore: !IS_POSSIBLE },
  async (t) => {
    await using project = projectWith(FILES);
    for (const { title, words, hasImage } of SOURCES) {
      const ours = await readRows(project, `run ${words}`);
      const installed = await readRows(project, `run --real ${words}`);

      for (const [server, all] of Object.entries(DIFFERENCES)) {
        await t.step(`${server}, for ${title}`, () => {
          assert(Object.keys(installed[server]).length > 150, "it has read all rows");
          const known = all.filter(({ needsImage }) => hasImage || !needsImage);
          assertEquals(compare(ours[server], installed[server], known), {
            unexplained: [],
            gone: [],
          });
        });
      }
    }
  },
);
