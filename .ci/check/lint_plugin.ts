/**
 * The project's own rules for `deno lint`. `shape.ts` has those that need more than one file.
 *
 * `deno lint` takes no import map, so nothing that this file loads may import `@std`. It tries each
 * visitor on every node, so the rules register as few as they can.
 */
import { EXPORTED, isPublished, pathFromRoot } from "../_project.ts";
import { findDeletions } from "./_deletions.ts";
import { findCopies } from "./_floor.ts";
import { findGuesses } from "./_guesses.ts";
import {
  ENTRANCE,
  problemOfImport,
  problemOfLateImport,
  problemOfModuleUrl,
  problemOfPlace,
  problemOfTypeImport,
} from "./_layers.ts";
import { findOverwrites } from "./_overwrites.ts";
import { isStalePath, stalePathsOf } from "./_stale_paths.ts";
import { type Finding, findPhrases } from "./_words.ts";

const WITH_SOURCE: ReadonlySet<string> = new Set([
  "ImportDeclaration",
  "ExportAllDeclaration",
  "ExportNamedDeclaration",
]);

const layers: Deno.lint.Rule = {
  create(context) {
    const path = pathFromRoot(context.filename);
    const misplaced = problemOfPlace(path);
    if (misplaced !== undefined) context.report({ range: [0, 0], message: misplaced });

    const check = (node: Deno.lint.Node | null | undefined, problemOf = problemOfImport): void => {
      if (node?.type !== "Literal" || typeof node.value !== "string") return;
      const message = problemOf(path, node.value);
      if (message !== undefined) context.report({ node, message });
    };

    for (const statement of context.sourceCode.ast.body) {
      if (!WITH_SOURCE.has(statement.type)) continue;
      const isOfTypes = /^(?:im|ex)port type\b/.test(context.sourceCode.getText(statement));
      const { source } = statement as Deno.lint.ImportDeclaration;
      check(source, isOfTypes ? problemOfTypeImport : problemOfImport);
    }

    const { text } = context.sourceCode;
    const visitor: Deno.lint.LintVisitor = {};
    if (text.includes("import(")) {
      visitor.ImportExpression = ({ source }) => check(source, problemOfLateImport);
      visitor.TSImportType = ({ argument }) =>
        check(argument.type === "TSLiteralType" ? argument.literal : argument);
    }
    if (text.includes("import.meta.resolve(")) {
      visitor.CallExpression = ({ callee, arguments: [first] }) => {
        const isResolve = callee.type === "MemberExpression" &&
          callee.object.type === "MetaProperty";
        if (isResolve) check(first, problemOfModuleUrl);
      };
    }
    if (text.includes("import.meta.url")) {
      visitor.NewExpression = ({ arguments: [first] }) => check(first, problemOfModuleUrl);
    }
    return visitor;
  },
};

const entrances: Deno.lint.Rule = {
  create(context) {
    const path = pathFromRoot(context.filename);
    if (!ENTRANCE.test(path) || path.startsWith(".ci/")) return {};

    const program = context.sourceCode.ast;
    if (path.endsWith("/internal.ts") && EXPORTED.has(path)) {
      context.report({ node: program, message: "deno.json may not export an internal.ts" });
    }
    for (const node of program.body) {
      if (node.type === "ExportAllDeclaration") continue;
      if (node.type === "ExportNamedDeclaration" && node.source) continue;
      context.report({ node, message: "a mod.ts or an internal.ts may only re-export" });
    }
    return {};
  },
};

/** The project's tools list its paths. Their tests make some up, and corrections name a release's. */
const LISTS_PATHS = /^(?:\.ci|bench)\/.*(?<!_test\.ts|\/corrections\.ts)$/;
/** Only tools and tests have patterns for the project's paths. */
const PATH_PATTERN = /\^[(?:]*[\w|]+\)?\\\//;

const paths: Deno.lint.Rule = {
  create(context) {
    const path = pathFromRoot(context.filename);
    const listsPaths = LISTS_PATHS.test(path);
    if (!listsPaths && (isPublished(path) || !PATH_PATTERN.test(context.sourceCode.text))) {
      return {};
    }

    return {
      Literal(node) {
        const stale = "regex" in node && node.regex ? stalePathsOf(node.regex.pattern) : [];
        if (listsPaths && typeof node.value === "string" && isStalePath(node.value)) {
          stale.push(node.value);
        }
        for (const text of stale) context.report({ node, message: `${text} matches no file` });
      },
    };
  },
};

function ruleOnText(find: (path: string, text: string) => Finding[]): Deno.lint.Rule {
  return {
    create(context) {
      const path = pathFromRoot(context.filename);
      if (!path.endsWith(".ts")) return {};
      for (const finding of find(path, context.sourceCode.text)) context.report(finding);
      return {};
    },
  };
}

const plugin: Deno.lint.Plugin = {
  name: "groundwork",
  rules: {
    layers,
    entrances,
    paths,
    floor: ruleOnText(findCopies),
    guesses: ruleOnText(findGuesses),
    deletions: ruleOnText(findDeletions),
    overwrites: ruleOnText(findOverwrites),
    words: ruleOnText((path, text) => isPublished(path) ? findPhrases(text) : []),
  },
};

export default plugin;
