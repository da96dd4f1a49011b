/**
 * The command line of machine learning: trains a model on a table, and applies it to another.
 *
 * @module
 */
import { extname, resolve } from "node:path";
import { printable, readChoice, readNumber, UsageError } from "../../_internal/cli/command_line.ts";
import { command, type Given, type Group } from "../../_internal/cli/commands.ts";
import { runCommands } from "../../_internal/cli/run_commands.ts";
import { defined } from "../../_internal/defined.ts";
import { replaceSharedContents } from "../../_internal/disk/replace_contents.ts";
import { unitsRowWarnings } from "./_units_row.ts";
import { learningCurve } from "./learning_curve.ts";
import { Table, type TableOptions } from "./table.ts";
import { TableModel, type TrainingReport } from "./table_model.ts";

/** The outputs of a command. */
export interface CommandContext {
  /** Writes lines to standard output. */
  print(text: string): void;
  /** Writes lines to standard error. */
  error(text: string): void;
}

type Texts = Readonly<Record<string, string | undefined>>;

const FORMAT = {
  "--delimiter <name>": "comma, semicolon, tab or pipe. [default: inferred]",
  "--decimal <name>": "point or comma. [default: inferred]",
} as const;
const TRAIN = {
  "--target <column>": "The column to predict.",
  "--output <file>": "The model to write, as safetensors.",
  "--curve <file>": "The learning curve to write. [default: the model's name with .svg]",
  "--task <name>": "classification or regression. [default: regression for over two numbers]",
  "--ignore <column>...": "Leave a column out, such as an id.",
  "--category <column>...": "Read a column of numbers as categories.",
  "--missing <word>...": "Take a word for a missing cell, such as unknown.",
  "--keep <word>...": "Take a word such as NA for a class or category, not for a missing cell.",
  "--rounds <number>": "The most rounds of boosting. [default: 500]",
  "--depth <number>": "The depth of the trees. [default: 5]",
  "--seed <number>": "The seed that divides the rows. [default: 0]",
  ...FORMAT,
} as const;
const PREDICT = {
  "--model <file>": "A model that train wrote.",
  "--probability": "Add a tab and the probability of the predicted class.",
  "--json": "Print objects, with the row's line and the probability of each class.",
  ...FORMAT,
} as const;

function required(text: Texts, option: string): string {
  const value = text[option];
  if (value === undefined) throw new UsageError(`--${option} is missing.`);
  return value;
}

/** Reads an option that is given as a name or as the value that the name stands for. */
function choice<const Value>(text: Texts, option: string, values: Record<string, Value>) {
  const given = text[option];
  if (given === undefined) return undefined;
  const found = Object.entries(values).find((entry) => entry.includes(given));
  if (found) return found[1];
  throw new UsageError(`--${option} needs ${Object.keys(values).join(" or ")}, not "${given}".`);
}

function formatOf(text: Texts): TableOptions {
  return defined({
    delimiter: choice(text, "delimiter", { comma: ",", semicolon: ";", tab: "\t", pipe: "|" }),
    decimal: choice(text, "decimal", { point: ".", comma: "," }),
  });
}

async function withFile<Result>(verb: string, path: string, use: () => Result): Promise<Result> {
  try {
    return await use();
  } catch (error) {
    const reason = (error as Error).message.replace(/ \(os error \d+\).*/s, "");
    throw new Error(`Cannot ${verb} ${path}: ${reason}`, { cause: error });
  }
}

async function readTable(path: string, format: TableOptions, expect: string[]): Promise<Table> {
  const bytes = path === "-"
    ? new Uint8Array(await new Response(Deno.stdin.readable).arrayBuffer())
    : await withFile("read", path, () => Deno.readFile(path));
  return Table.parse(bytes, { ...format, expect, name: path === "-" ? "standard input" : path });
}

function summarize(model: TableModel, { rows, quality, history }: TrainingReport): string[] {
  const { target, classes, columns } = model;
  const cell = (value: number) =>
    (Math.abs(value) >= 1_000 ? value.toFixed(0) : value.toPrecision(4)).padStart(12);
  const listed = (kind: string, label: string) => {
    const names = columns.filter((column) => column.kind === kind)
      .map(({ name, reason }) => reason ? `${name} (${reason})` : name);
    return names.length > 0 ? [`${label}: ${names.join(", ")}`] : [];
  };
  return [
    `Target: ${target} (${classes.length > 0 ? `classes ${classes.join(", ")}` : "a number"})`,
    ...listed("number", "Numbers"),
    ...listed("date", "Dates"),
    ...listed("time", "Times"),
    ...listed("category", "Categories"),
    ...listed("text", "Texts"),
    ...listed("ignored", "Ignored"),
    `Rows: ${rows.training} to learn, ${rows.validation} to stop early, ${rows.test} held out` +
    (rows.skipped > 0 ? `, ${rows.skipped} skipped for lack of a target` : ""),
    `Rounds: ${history.kept}`,
    "",
    `${"Held out".padEnd(10)}${"model".padStart(12)}${"baseline".padStart(12)}`,
    ...quality.map(({ name, model, baseline }) => name.padEnd(10) + cell(model) + cell(baseline)),
    "",
  ];
}

async function train(
  { text, lists, words }: Given<typeof TRAIN>,
  context: CommandContext,
): Promise<void> {
  const path = words[0]!;
  const target = required(text, "target");
  const output = required(text, "output");
  const curve = text.curve ?? `${output.slice(0, output.length - extname(output).length)}.svg`;
  if (new Set([path, output, curve].map((file) => resolve(file))).size < 3) {
    throw new UsageError("The table, the model and the curve need three different files.");
  }
  const options = defined({
    task: readChoice("task", text.task, ["classification", "regression"]),
    rounds: readNumber("rounds", text.rounds, 1),
    maxDepth: readNumber("depth", text.depth, 1, 16),
    seed: readNumber("seed", text.seed),
  });
  const table = await readTable(path, formatOf(text), [target]);
  const { model, report } = await TableModel.train(
    table,
    {
      ...options,
      target,
      ignore: lists.ignore,
      categories: lists.category,
      ...lists.missing.length > 0 && { missing: lists.missing },
      ...lists.keep.length > 0 && { keep: lists.keep },
      progress: true,
    },
  );
  const picture = learningCurve(report.history, {
    title: `Learning curve: ${target}`,
    xLabel: "round",
    yLabel: model.classes.length > 0 ? "log loss" : "mean squared error",
  });
  await withFile("write", output, () => replaceSharedContents(output, model.save()));
  await withFile("write", curve, () => Deno.writeTextFile(curve, picture));
  context.print([...summarize(model, report), `Wrote ${output} and ${curve}`].join("\n"));
  for (const warning of unitsRowWarnings(table)) context.error(warning);
  for (const warning of report.warnings) context.error(warning);
}

async function predict(
  { text, flags, words }: Given<typeof PREDICT>,
  context: CommandContext,
): Promise<void> {
  const path = required(text, "model");
  const format = formatOf(text);
  const model = await withFile("load", path, () => TableModel.load(Deno.readFileSync(path)));
  if (flags.probability && model.classes.length === 0) {
    throw new UsageError("--probability needs a model of classes, and this one predicts a number.");
  }
  const table = await readTable(words[0]!, format, model.columns.map(({ name }) => name));
  const lines = model.predict(table).map((prediction, row) => {
    const { value, probabilities } = prediction;
    if (flags.json) return JSON.stringify({ line: table.lines[row], ...prediction });
    if (typeof value === "number") {
      return String(Math.abs(value) >= 1e6 ? Math.round(value) : Number(value.toPrecision(7)));
    }
    const name = value.replace(/\s+/g, " ");
    return flags.probability ? `${name}\t${probabilities![value]!.toFixed(4)}` : name;
  });
  if (lines.length === 0) throw new Error(`Cannot use ${table.name}: it has a header but no rows`);
  for (const warning of unitsRowWarnings(table)) context.error(warning);
  for (const name of model.newColumns(table)) {
    context.error(`The column "${name}" is new to the model, and is ignored.`);
  }
  context.print(lines.join("\n"));
}

/**
 * The table of the commands.
 *
 * @ignore
 */
export const COMMANDS: Group<CommandContext> = {
  name: "ml",
  summary: "Train boosted trees on a CSV or TSV table, and predict with them.",
  commands: {
    train: command({
      summary: "Train a model, and compare it with a constant guess on held-out rows.",
      usage: "TABLE",
      words: [1, 1],
      options: TRAIN,
      details: "--target and --output are required. A TABLE of - is standard input.",
      examples: ["customers.csv --target churned --output churn.safetensors"],
      run: train,
    }),
    predict: command({
      summary: "Print one prediction for each row.",
      usage: "TABLE",
      words: [1, 1],
      options: PREDICT,
      details: "--model is required. A TABLE of - is standard input.",
      examples: ["new.csv --model churn.safetensors --probability"],
      run: predict,
    }),
  },
  details: "Permissions: --allow-read, and --allow-write for train.",
};

/** Runs a command line, and returns the exit code: 0, 1 for a failure, 2 for wrong arguments. */
export function main(args: readonly string[], context: CommandContext): Promise<number> {
  return runCommands(COMMANDS, args, context, context);
}

/** Runs the command line as this process's program, and returns the exit code. */
export function runProgram(args: readonly string[]): Promise<number> {
  return main(args, {
    print: (text) => console.log(printable(text)),
    error: (text) => console.error(printable(text)),
  });
}

if (import.meta.main) Deno.exit(await runProgram(Deno.args));
