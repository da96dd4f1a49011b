/** Finds the cases of a library, which are in the files `LIBRARY/_test_SUBJECT_cases.ts`. */
import type { CaseFile } from "./case.ts";
import { checkCase } from "./check_case.ts";

const CASE_FILE = /^_test_(?<subject>\w+)_cases\.ts$/;

/** Imports a library's files of cases, and returns them by subject. */
export async function loadCaseFiles(library: string): Promise<Map<string, CaseFile>> {
  const folder = new URL(`${library}/`, import.meta.url);
  const names = Array.from(Deno.readDirSync(folder), (entry) => entry.name).sort();

  const files = new Map<string, CaseFile>();
  for (const name of names) {
    const subject = CASE_FILE.exec(name)?.groups?.["subject"];
    if (subject !== undefined) files.set(subject, await import(new URL(name, folder).href));
  }
  return files;
}

/** Registers a test for each of a library's files, with a step for each case. */
export async function registerCorpus(
  library: string,
  options: Pick<Deno.TestDefinition, "sanitizeOps" | "sanitizeResources"> = {},
): Promise<void> {
  for (const [subject, { cases, setUp, skipReason }] of await loadCaseFiles(library)) {
    const name = `correct programs of ${library} run: ${subject}`;
    Deno.test({
      ...options,
      name: skipReason === undefined ? name : `${name} (${skipReason})`,
      ignore: skipReason !== undefined,
      async fn(test) {
        await using _shared = await setUp?.();
        for (const item of cases) {
          await test.step(`${item.task} (${item.peer})`, () => checkCase(item));
        }
      },
    });
  }
}
