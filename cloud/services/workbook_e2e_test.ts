// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { toFileUrl } from "@std/path";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { findProgram } from "../../_internal/testing/programs.ts";
import { exportRows } from "../console/export_rows.ts";
import { consoleOf } from "./_test_imports.ts";

const soffice = findProgram("soffice");

const GERMAN = `<oor:items xmlns:oor="http://openoffice.org/2001/registry">
<item oor:path="/org.openoffice.Setup/L10N"><prop oor:name="ooSetupSystemLocale"><value>de-DE</value></prop></item>
</oor:items>`;
/** Semicolons, UTF-8, all texts in quotes, and values as the cells show them. */
const AS_SHOWN = "csv:Text - txt - csv (StarCalc):59,34,76,1,,,true,true,true";

/** Values in SQL, and as LibreOffice shows them. Only a number gets a decimal comma. */
const CASES = [
  ["1.500", "1,5"],
  ["2.250::float8", "2,25"],
  ["1234.50", "1234,5"],
  ["-123456789012345", "-123456789012345"],
  ["9007199254740993", '"9007199254740993"'],
  ["12345678901234567.89", '"12345678901234567.89"'],
  ["'NaN'::numeric", '"NaN"'],
  ["'01234'", '"01234"'],
  ["'+49 30 123'", '"+49 30 123"'],
  ["'=1+1'", '"=1+1"'],
  ["' <ä> & _x0041_ '", '" <ä> & _x0041_ "'],
  ["E'a\\nb'", '"a\nb"'],
  ["NULL", ""],
  ["true", "WAHR"],
  ["date '2024-03-05'", "2024-03-05"],
  ["timestamp '2024-03-05 10:11:12.5'", "2024-03-05 10:11:12,500"],
  ["date '1815-12-10'", '"1815-12-10"'],
];

ifAllowed.test("a workbook has its values in German (needs LibreOffice)", {
  ignore: soffice === undefined,
}, async () => {
  await using db = await consoleOf("postgres");
  using folder = temporaryFolder();
  // Twice, so that the columns go beyond Z.
  const cases = [...CASES, ...CASES];
  const rows = await db.rows(`SELECT ${cases.map(([value]) => value)}`);
  const names = cases.map((_, at) => `c${at}`);
  const response = await exportRows("t", "spreadsheet", names, ReadableStream.from([rows]));
  Deno.writeFileSync(`${folder.path}/t.xlsx`, await response.bytes());
  Deno.mkdirSync(`${folder.path}/profile/user`, { recursive: true });
  Deno.writeTextFileSync(`${folder.path}/profile/user/registrymodifications.xcu`, GERMAN);

  const profile = `-env:UserInstallation=${toFileUrl(`${folder.path}/profile`)}`;
  const args = [profile, "--headless", "--convert-to", AS_SHOWN, "t.xlsx"];
  const { code } = await new Deno.Command(soffice, { args, cwd: folder.path }).output();

  assertEquals(code, 0);
  assertEquals(
    Deno.readTextFileSync(`${folder.path}/t.csv`),
    `${names.map((name) => `"${name}"`).join(";")}\n${cases.map(([, shown]) => shown).join(";")}\n`,
  );
});
