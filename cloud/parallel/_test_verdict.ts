// @ts-nocheck: tests need no type annotations
/** Runs a generated project, and reads what a user would compare between two runs of it. */
import { RAN_FILE, REPORT_FILE } from "./_test_generator.ts";
import { runProject } from "./_test_project.ts";

const TITLE = /\bf\dt\d_[a-z]+/;
const MESSAGE = /\bwhy_\w+/g;
/** Our last lines quote an error that does not count. They are not the reporter's. */
const QUOTED_ERROR = /^groundwork: .* The first error was: .*/gm;
/** The start of a test's line in TAP, in XML, and in the reporters for people. */
const RESULT_MARK = /^\s*(?<mark>ok|not ok|<testcase|[✓✔✕✖✘○﹣-]|\d+\))\s/;
const RESULT_NOTE = /# (?:SKIP|TODO)|<(?:failure|skipped)|failure=/i;

/** Returns each test of a JSON report with its state, and the list that it is in. */
function resultsOfJson(value, list = "") {
  if (typeof value !== "object" || value === null) return [];
  if (TITLE.test(value.title) && !value.title.includes("hook")) {
    return [`${value.title} ${list} ${value.status ?? value.state} ${value.pending}`];
  }
  return Object.entries(value).flatMap(([name, member]) =>
    resultsOfJson(member, Array.isArray(value) ? list : name)
  );
}

function resultsOfText(text) {
  return text.split("\n").flatMap((line) => {
    const mark = RESULT_MARK.exec(line)?.groups.mark.replace(/\d+/, "");
    const title = TITLE.exec(line)?.[0];
    return mark && title ? [`${title} ${mark} ${RESULT_NOTE.exec(line)?.[0] ?? ""}`] : [];
  });
}

/**
 * Returns the output of `groundwork run OPTIONS redis`, and its verdict: the exit code, the tests and hooks
 * that ran, the results that the reporter gave, the messages of failures that it showed, and the notes of its files.
 */
export async function readVerdict({ script, files, notes = [] }, modules, options = []) {
  const { code, output, texts } = await runProject({
    options: [...options, "redis"].join(" "),
    script,
    files,
    modules,
    reads: [RAN_FILE, REPORT_FILE, ...notes],
  });

  const report = texts[REPORT_FILE];
  const results = report ? resultsOfJson(JSON.parse(report)) : resultsOfText(output);
  const verdict = {
    code,
    ran: (texts[RAN_FILE]?.match(/.+/g) ?? []).sort(),
    results: results.sort(),
    messages: [...new Set((report ?? output.replace(QUOTED_ERROR, "")).match(MESSAGE))].sort(),
    // A second try would hide what the first one has seen.
    notes: notes.map((name) => JSON.parse(texts[name]?.split("\n")[0] ?? "null")),
  };
  return { verdict, output };
}
