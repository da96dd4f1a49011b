/**
 * The steps and assertions of the previous release's tests that expect a wrong result, each with the
 * result that has replaced it. Any other change of behaviour does not belong here: restore the old
 * one, and make the new one an option.
 */
import type { Correction } from "./_correct.ts";

const OBJECTS_AND_WARNING = `9d079548a8352bac5a65e1427397a764455ae991
1b0c03c29964df0a83499b3ece1a6ee04ca9a763\\x20
dc3cbcacc0aa4d57be904d9f0f45511000835697 a.txt
(stderr) warning: ...`;

const REFS_WITHOUT_HEAD = `499ff7b50e2f81703cc7bf3a8134ddbd5359cf04\trefs/heads/new/er
7f350d334624a565494bb69c42f8966937982f86\trefs/heads/side
f382487678a49428d3328c96d791661c69d616e0\trefs/tags/far
079e35af575506d00414b5b7a16ae35073a1da3c\trefs/tags/v1
499ff7b50e2f81703cc7bf3a8134ddbd5359cf04\trefs/tags/v1^{}
1a672c0ac4c6cfdfc73696d18d44bf4a068cc470\trefs/tags/v2
f09d7dc3f47776f32c8cb2283d0b4e3f2ecbe219\trefs/tags/v2^{}
(stderr) From ../up.git
(stderr) error: ...
(exit) 0 0 0 1
(file) ../up.git/config:
    7 +[uploadpack]
    8 +\thideRefs = refs/heads/main
(file) .git/FETCH_HEAD: (empty)`;

export const CORRECTIONS: readonly Correction[] = [
  {
    file: "git/testdata/cases/diff_text.cases",
    line: 1909,
    step: "git -c diff.x.textconv=../up show --textconv :f",
    reason: "The blob was shown without its conversion.",
  },
  {
    file: "git/testdata/cases/fetch.cases",
    line: 975,
    step: "git -C ../up.git config uploadpack.hideRefs refs/heads/main",
    ours: REFS_WITHOUT_HEAD,
    reason: "`HEAD` gave out a hidden branch, although the manual promised to hide its commits.",
  },
  {
    file: "git/testdata/cases/log.cases",
    line: 938,
    step: "git log --oneline --children",
    reason: "The children were missing.",
  },
  {
    file: "git/testdata/cases/log_formats.cases",
    line: 282,
    step: "git log --format='%ad / %cd' -3 topic --date='format:%U %W %V %G %g %P %-d %q'",
    reason: "Four placeholders of a date were printed as they were written.",
  },
  {
    file: "git/testdata/cases/log_formats.cases",
    line: 980,
    step: "git log -3 --children",
    reason: "The children were missing.",
  },
  {
    file: "git/testdata/cases/rev_list.cases",
    line: 463,
    step: "git rev-list --objects-edge topic~1..topic ^other",
    ours: OBJECTS_AND_WARNING,
    reason: "The list lacked the edge, and passed for complete.",
  },
  {
    file: "git/testdata/cases/rev_list.cases",
    line: 472,
    step: "git rev-list --objects-edge-aggressive topic~1..topic ^other",
    ours: OBJECTS_AND_WARNING,
    reason: "The list lacked the edge, and passed for complete.",
  },
  {
    file: "orm/postgres/pg/as_pg_pool_test.ts",
    line: 136,
    was: 'assertThrows(() => adapter.query("SELECT $1", "a")',
    now: 'await assertRejects(() => adapter.query("SELECT $1", "a")',
    reason: "The error was thrown past `.catch()`. `pg` rejects.",
  },
  {
    file: "orm/postgres/pg/as_pg_pool_test.ts",
    line: 137,
    was: 'assertThrows(() => adapter.query("start transaction;")',
    now: 'await assertRejects(() => adapter.query("start transaction;")',
    reason: "The error was thrown past `.catch()`. A query of `pg` fails by rejecting.",
  },
  {
    file: "parser/json/schema_strict_test.ts",
    line: 61,
    row: '[{ oneOf: [A, { properties: { b: STRING } }] }, { a: "a", b: 1 }, a],',
    now: `assertEquals(check({ oneOf: [A, { properties: { b: STRING } }] }, { a: "a", b: 1 }), {
      issues: [{ message: "must fit one alternative only, and fits 2", path: [] }],
    })`,
    reason: "The returned value broke the schema, since it fits both alternatives.",
  },
  {
    file: "parser/json/schema_strict_test.ts",
    line: 68,
    row: "[{ ...A, not: { properties: { admin: STRING } } }, all, a],",
    now: `assertEquals(
      check({ ...A, not: { properties: { admin: STRING } } }, { a: "a", b: "b", admin: true }),
      { issues: [{ message: "must not fit the schema under \`not\`", path: [] }] },
    )`,
    reason: "The returned value broke the schema, since it fits the one under `not`.",
  },
  {
    file: "parser/json/schema_test.ts",
    line: 45,
    row: '[{ $schema: "http://json-schema.org/draft-07/schema#" }, "dialect", "prefixItems"],',
    now: `assertEquals(
      new JsonSchema({ $schema: "http://json-schema.org/draft-07/schema#" }).isValid(1),
      true,
    )`,
    reason: "A valid schema was refused.",
  },
  {
    file: "web/openapi_test.ts",
    line: 38,
    was: '204: { description: "No Content" },',
    now: `204: { description: "No Content" },
      413: { description: "Content Too Large", content: { "text/plain": { schema: STRING } } },`,
    reason: "The document left out the 413 that such a route can return.",
  },
];
