/** JSON-Schema-Test-Suite (json-schema-org), drafts 2020-12 and 07: the required cases. */
import { assertEquals } from "@std/assert";
import { SUITES } from "../../_internal/testing/suites.ts";
import { STANDARD_FORMATS } from "./_schema_formats.ts";
import { compilingAt } from "./_test_both_ways.ts";
import { parse } from "./parse.ts";
import { JsonSchema } from "./schema.ts";

interface Group {
  readonly description: string;
  readonly schema: unknown;
  readonly tests: readonly { description: string; data: unknown; valid: boolean }[];
}

const ROOT = `${SUITES}/json/schema`;

function filesIn(folder: string): string[] {
  try {
    return [...Deno.readDirSync(folder)].flatMap(({ name, isDirectory }) =>
      isDirectory ? filesIn(`${folder}/${name}`) : [`${folder}/${name}`]
    ).sort();
  } catch {
    return [];
  }
}

/** Draft-07 ignores the checks beside a `$ref`. They are applied, as in Ajv, since authors mean them. */
const DRAFT_07_DIFFERENCES = [
  "ref.json: ref overrides any sibling keywords: ref valid, maxItems ignored",
];

const DRAFTS = [
  { draft: "2020-12", folder: "draft2020-12", leastCases: 1200, differences: [] as string[] },
  { draft: "07", folder: "draft7", leastCases: 900, differences: DRAFT_07_DIFFERENCES },
] as const;
const DRAFT_FOLDER = /\/remotes\/(?:draft[\d-]+|v1)\//;

const ignore = filesIn(`${ROOT}/tests`).length === 0;
const note = ignore ? " (ignored: the suite json/schema is absent)" : "";

const WAYS = [{ way: "interpreted", calls: Infinity }, { way: "compiled", calls: 1 }];
const RUNS = DRAFTS.flatMap((draft) => WAYS.map((way) => ({ ...draft, ...way })));

for (const { draft, folder, leastCases, differences, way, calls } of RUNS) {
  Deno.test({
    name:
      `\`JsonSchema\` has the expected results for the required cases of the JSON Schema suite, draft ${draft}, ${way}${note}`,
    ignore,
    fn() {
      const read = (file: string) => JSON.parse(Deno.readTextFileSync(file));
      const remotes = `${ROOT}/remotes`;
      // The suite serves this folder; here its files are handed over.
      const documents = Object.fromEntries(
        filesIn(remotes).filter((file) => file.includes(`/${folder}/`) || !DRAFT_FOLDER.test(file))
          .map((file) => [`http://localhost:1234${file.slice(remotes.length)}`, read(file)]),
      );
      const files = filesIn(`${ROOT}/tests/${folder}`).filter((file) =>
        !file.includes("/optional/")
      );
      const failures: string[] = [];
      let count = 0;
      for (const file of files) {
        for (const { description, schema, tests } of read(file) as Group[]) {
          for (const test of tests) {
            count++;
            const name = `${file.split("/").at(-1)}: ${description}: ${test.description}`;
            try {
              const compiled = compilingAt(
                calls,
                () => new JsonSchema(schema, { documents, draft, allowKeywords: true }),
              );
              const issues = compiled.validate(test.data);
              const exact = parse(JSON.stringify(test.data), { numbers: "source" });
              const isValid = differences.includes(name) ? !test.valid : test.valid;
              if (compiled.isValid(test.data) !== isValid || (issues.length === 0) !== isValid) {
                failures.push(`${name}: ${JSON.stringify(issues[0])}`);
              } else if (compiled.isValid(exact) !== isValid) failures.push(`${name}: exact`);
            } catch (error) {
              failures.push(`${name}: ${error}`);
            }
          }
        }
      }
      assertEquals(failures, []);
      assertEquals(count >= leastCases, true, `${count} cases`);
    },
  });
}

Deno.test({
  name: `\`JsonSchema.strict()\` passes the suite's cases for the formats that it checks${note}`,
  ignore,
  fn() {
    const failures: string[] = [];
    let count = 0;
    for (const format of STANDARD_FORMATS.keys()) {
      const schema = JsonSchema.strict({ format });
      const file = `${ROOT}/tests/draft2020-12/optional/format/${format}.json`;
      for (const group of JSON.parse(Deno.readTextFileSync(file)) as Group[]) {
        // Decoded labels are judged by the tables of IDNA2008, which the package does not have.
        if (/punycode/i.test(group.description)) continue;

        for (const { description, data, valid } of group.tests) {
          count++;
          if (schema.isValid(data) !== valid) failures.push(`${format}: ${description}: ${data}`);
        }
      }
    }
    assertEquals(failures, []);
    assertEquals(count >= 400, true, `${count} cases`);
  },
});
