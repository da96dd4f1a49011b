/** The commands that a job runs before its tests, for a user whose tests have failed without them. */
import { relative } from "node:path";
import process from "node:process";
import { shellWord } from "../../stack/program.ts";
import type { Preparation } from "../for_tests.ts";
import type { Environment } from "./ci_job.ts";
import type { StepChoice, StepCommand } from "./_choose_step.ts";
import { findAction } from "./_actions.ts";
import { isChore, isIncidental } from "./_commands.ts";

/** These would change the user's machine or overwrite the user's files, as they may on a runner. */
const INTRUSIVE =
  /^(?:sudo|apt(?:-get)?|apk|brew|yum|systemctl|service|docker(?:-compose)?|git|gh|curl|wget|cp|mv|rm|ln|sed|chmod|chown|tar|unzip|pip3?|openssl)$/;
/** The services are ready when the command starts. */
const WAITING = /^(?:pg_isready|wait-on|wait-port|wait-for.*|nc|dockerize)$/;
const RUNNER_FILE = /GITHUB_(?:ENV|OUTPUT|PATH|STEP_SUMMARY)|^\/dev\/null$/;
const STARTS_SERVER =
  /^(?:sudo )?(?:systemctl (?:re)?start|service \S+ (?:re)?start|brew services|docker run|docker[ -]compose .*\bup\b|pg_ctl|redis-server|mongod\b)/;
const SERVER_ACTION =
  /postgres|redis|valkey|mysql|maria|mongo|dynamo|elastic|opensearch|rabbit|kafka|minio|localstack|memcache|compose/i;

function earlierOf({ commands, main }: StepChoice): StepCommand[] {
  return commands.slice(0, main === undefined ? undefined : commands.indexOf(main));
}

/** Returns the names of the steps before the tests that start a server in a way that we do not read. */
export function findServerSteps(choice: StepChoice): string[] {
  const starting = earlierOf(choice).filter(({ step: { uses = "" }, invocation }) =>
    STARTS_SERVER.test(invocation.command.words.join(" ")) ||
    SERVER_ACTION.test(uses) && !uses.startsWith("./") && findAction(uses) === undefined
  );
  return [...new Set(starting.map(({ step }) => step.name))];
}

function writesFile({ invocation: { command } }: StepCommand): boolean {
  return command.outputFile !== undefined && !RUNNER_FILE.test(command.outputFile);
}

function matters(command: StepCommand): boolean {
  const { invocation, isTest, isPart } = command;
  if (isTest || isPart || WAITING.test(invocation.words[0]!)) return false;
  return writesFile(command) || !isIncidental(invocation) && !isChore(invocation);
}

/** Returns a command as it can be run here, if it can. */
function lineOf(command: StepCommand, environment: Environment): string | undefined {
  const { step, folder, invocation: { words, command: { text, isNested, assignments } } } = command;
  const isPlain = !isNested && step.condition === undefined && !writesFile(command);
  if (!isPlain || INTRUSIVE.test(words[0]!)) return undefined;

  // It gets the variables that the tests lack when `run` finds it in the command.
  const differing = Object.entries(command.environment).filter(([name, value]) =>
    environment[name] !== undefined && value !== undefined && value !== environment[name] &&
    !assignments.some(([assigned]) => assigned === name)
  );
  const line = [...differing.map(([name, value]) => `${name}=${shellWord(value!)}`), text].join(
    " ",
  );
  const isMissing = (name: string) =>
    (command.environment[name] ?? process.env[name]) === undefined;
  const used = [...text.matchAll(/\$\{?([A-Za-z_]\w*)/g)].map(([, name]) => name!);
  if (line.includes("${{") || line.includes("\0") || used.some(isMissing)) return undefined;

  const path = relative(".", folder);
  return path === "" ? line : `(cd ${shellWord(path)} && ${line})`;
}

/** @param environment The variables that the user's command has from the job. */
export function preparationOf(
  choice: StepChoice,
  environment: Environment,
): Omit<Preparation, "jobOptions"> {
  const earlier = choice.main === undefined ? [] : earlierOf(choice).filter(matters);
  const lines = earlier.map((command) => lineOf(command, environment));

  // The rest of such a step may depend on the command that is left out.
  const leftOut = new Set(
    earlier.filter((_, at) => lines[at] === undefined).map(({ step }) => step),
  );
  return {
    commands: lines.filter((_, at) => !leftOut.has(earlier[at]!.step)) as string[],
    leftOut: [...leftOut].map(({ name }) => name),
    hasCommand: choice.hasCommand,
  };
}
