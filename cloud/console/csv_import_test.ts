// @ts-nocheck: tests need no type annotations
import { assertMatch } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { importOrPreview } from "./csv_import.ts";

const EVENTS = { sql: "events", structure: { columns: [{ name: "day", type: "date" }] } };

ifAllowed.test("the import of a CSV file says truly what is wrong with it", async () => {
  const problems = [
    ["day\n14/03/24\n", /^"14.03.24" is not a date in the form YYYY-MM-DD.*Choose "Dates"/],
    ["day\n03/03/2024\n", /^"03.03.2024" is not a date in the form/],
    ["day\n01/03/2024\n", /^"01.03.2024" can be read in more than one way.*Choose "Dates"/],
    ["day\ncaf\xe9\n", /^The file is not text in utf-8\..*Choose "Encoding"/],
    ["\xff\xfed\0a\0y\0", /UTF-16\. Save it as CSV in UTF-8\. $/],
    ["", /^Line 1 of the file /],
  ];
  for (const [text, expected] of problems) {
    const bytes = Uint8Array.from(text, (character) => character.charCodeAt(0));
    const upload = { token: "", name: "events.csv", bytes };
    const { problem } = await importOrPreview(
      { dialect: "postgres" },
      upload,
      new FormData(),
      EVENTS,
    );
    assertMatch(problem, expected);
  }
});
