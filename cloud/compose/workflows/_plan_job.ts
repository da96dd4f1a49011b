/** Makes the plan of a CI job, with the lines that say what was chosen and what could not be decided. */
import process from "node:process";
import { ComposeError } from "../../compose_file/compose_error.ts";
import { shellWord } from "../../stack/program.ts";
import type { Probe } from "../declared_ports.ts";
import { planForTests, type TestPlan, type TestPlanOptions } from "../for_tests.ts";
import type { ServiceSet } from "../service.ts";
import { portsOfSkipped } from "../test_ports.ts";
import { readTreatAs } from "../treat_as.ts";
import { type FoundJob, fullNameOf } from "./find_job.ts";
import { variablesOfJob, withUnlisted } from "./job_variables.ts";
import { CLOSENESS, type StepCommand, variablesForChain } from "./_choose_step.ts";
import { servicesOfJob } from "./_job_service.ts";
import { findServerSteps, preparationOf } from "./_preparation.ts";

/** The options that all sources of services have. */
export interface SourceOptions {
  readonly allowShell: boolean;
  readonly probe: Probe;
}

/** Returns a plan without servers. */
export function emptyPlan(): TestPlan {
  return {
    servers: [],
    others: [],
    omissions: [],
    missing: [],
    skipped: [],
    ports: [],
    furtherPorts: [],
    [Symbol.dispose]() {},
  };
}

/** Returns the reason for each service that cannot run as the job has it. */
async function findRefusals(
  job: FoundJob,
  set: ServiceSet,
  options: TestPlanOptions,
): Promise<Map<string, string>> {
  const refusals = new Map<string, string>();
  for (const [name, { unknownImage }] of Object.entries(job.services)) {
    if (unknownImage !== undefined && !Object.hasOwn(readTreatAs(), name)) {
      const advice = `name its image with --treat-as ${name}=IMAGE`;
      refusals.set(name, `only CI knows ${unknownImage}; ${advice}`);
      continue;
    }

    try {
      (await planForTests({ ...set, wanted: [name] }, options))[Symbol.dispose]();
    } catch (error) {
      if (!(error instanceof ComposeError)) throw error;
      // The advice after the semicolon is for a Compose file.
      refusals.set(name, error.message.replace(`${job.file}: `, "").split("; ")[0]!);
    }
  }
  return refusals;
}

/** Names the variables that a further step of the command adds, and those of its own that it loses. */
function describeOther(other: StepCommand, main: StepCommand): string[] {
  const { step } = other;
  const environment = variablesForChain(other);
  const names = Object.keys(environment);
  const added = names.filter((name) => !(name in main.environment));
  const lost = names.filter((name) =>
    name in main.environment && environment[name] !== main.environment[name]
  );
  return [
    ...added.length > 0 ? [`the step "${step.name}" adds ${added.join(", ")}`] : [],
    ...lost.length > 0 ? [`in CI, the step "${step.name}" has another ${lost.join(", ")}`] : [],
  ];
}

function describeStep({ choice: { main, others }, steps }: FoundJob): string[] {
  if (main === undefined) {
    return steps.length > 0 ? ["step: none resembles the command, so none adds its variables"] : [];
  }

  const { name, condition, notes = [] } = main.step;
  const remarks = [
    ...main.closeness === CLOSENESS.none ? ["a guess, since no step has the command"] : [],
    ...main.closeness === CLOSENESS.bothScripts ? ["which is the closest to the command"] : [],
    ...condition === undefined ? [] : [`in CI only if ${condition.replace(/\s+/g, " ")}`],
  ];
  return [
    [`step: "${name}"`, ...remarks].join(", "),
    ...others.flatMap((other) => describeOther(other, main)),
    ...notes,
  ];
}

function describeChoice(job: FoundJob): string[] {
  const { id, file, entry, entryCount, rivals } = job;
  const values = Object.entries(entry).map((pair) => pair.join("=")).join(", ");
  const advice = entryCount > 1
    ? ` (one of ${entryCount}; --matrix KEY=VALUE chooses another)`
    : "";
  const options = rivals.map((name) => `--job ${shellWord(name)}`).join(", ");

  return [
    `Using the services and variables of the job ${id} in ${file}.`,
    ...describeStep(job),
    ...values === "" ? [] : [`matrix entry: ${values}${advice}`],
    ...options === "" ? [] : [`other jobs suit the command as well: ${options}`],
  ];
}

/** Plans the services that can run. One that cannot is skipped, since the tests may not need it. */
export async function planJob(job: FoundJob, source: SourceOptions): Promise<TestPlan> {
  const set = servicesOfJob(job);
  const options = { allowShell: source.allowShell, mayBeSkipped: true };
  const refusals = await findRefusals(job, set, options);
  const wanted = set.wanted.filter((name) => !refusals.has(name));

  const placement = { probe: source.probe, isInside: () => Object.keys(job.hosts).length > 0 };
  const setNames = Object.keys(job.variables);
  const plan = wanted.length > 0
    ? await planForTests({ ...set, wanted }, { ...options, placement, setNames })
    : emptyPlan();
  const declared = [...plan.ports, ...portsOfSkipped(set.services, [...refusals.keys()])];
  const ports = withUnlisted(job, declared);

  const anyPorts = new Map(
    plan.servers.map(({ service }) => [service, { port: 0, secondPort: 0 }]),
  );
  const known = variablesOfJob(job, ports, anyPorts);
  const unserved = setNames.filter((name) =>
    !(name in known) && job.variables[name]!.includes("\0")
  );
  const offered = plan.servers.flatMap(({ variables }) => Object.keys(variables));
  const valueless = [...job.unknown, ...unserved].filter((name) => process.env[name] === undefined);
  const unknown = valueless.filter((name) => !offered.includes(name));
  const replaced = valueless.filter((name) => offered.includes(name));
  const refused = [...refusals].map(([name, reason]) => `${name} (${reason})`);
  return {
    ...plan,
    ports,
    skipped: [...refused, ...plan.skipped],
    omissions: [
      ...describeChoice(job),
      ...unknown.length > 0 ? [`not set, since only CI knows them: ${unknown.join(", ")}`] : [],
      ...replaced.length > 0
        ? [`using our services' values, since only CI knows the job's: ${replaced.join(", ")}`]
        : [],
      ...job.notes,
      ...findServerSteps(job.choice).map((name) =>
        `not run: the step "${name}", which may start a server`
      ),
      ...refused.map((service) => `skipped ${service}`),
      ...plan.omissions,
    ],
    variablesFor: (running) => variablesOfJob(job, ports, running),
    preparation: {
      jobOptions: ["--job", fullNameOf(job)],
      ...preparationOf(job.choice, job.variables),
    },
  };
}
