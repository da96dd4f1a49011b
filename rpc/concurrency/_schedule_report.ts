import { messageOf } from "../../_internal/message_of.ts";
import type { Operation, Schedule, Step } from "./_schedule.ts";
import { VirtualTimer } from "./_virtual_time.ts";
import { ExploreError } from "./explore_error.ts";

const SHOWN_STEPS = 40;

function actorOf({ actor, site }: Operation): string {
  return actor.name ?? site.functionName ?? "the test";
}

function describeStep(step: Step): string {
  if (step instanceof VirtualTimer) {
    return `the ${step.delayMs} ms timer fires, set at ${step.site}`;
  }
  return `${actorOf(step)} continues after ${step.label}, at ${step.site}`;
}

function describeWaits({ waiting, holds }: Schedule): string[] {
  if (waiting.size === 0) return ["  The test waits for a promise that nothing settles."];
  return [...waiting].flatMap((operation) => {
    const holders = [...holds].filter(([{ isHeld, owner }]) =>
      isHeld && owner === operation.resource
    );
    const verb = operation.resource ? "waits to" : "waits for";
    return [
      `  ${actorOf(operation)} ${verb} ${operation.label}, at ${operation.site}`,
      ...holders.map(([, hold]) => `    held by ${actorOf(hold)} since ${hold.site}`),
    ];
  });
}

/** Describes a failed schedule. `context` says how it was found. */
export function errorOf(schedule: Schedule, context: string): ExploreError {
  const { failure, steps, choices } = schedule;
  const { code, error } = failure!;
  const replay = choices.slice(0, choices.findLastIndex((choice) => choice > 0) + 1).join(".") ||
    "0";
  const headline = {
    failed: `The test fails ${context}: ${messageOf(error)}`,
    deadlock: `The test deadlocks ${context}:`,
    too_long: `The test has not ended after ${steps.length} steps ${context}:`,
  }[code];
  const hidden = Math.max(0, steps.length - SHOWN_STEPS);
  const lines = [
    headline,
    ...code === "failed" ? [] : describeWaits(schedule),
    `Schedule${hidden > 0 ? `, without its first ${hidden} steps` : ""}:`,
    ...steps.slice(hidden).map((step, index) => `  ${hidden + index + 1}. ${describeStep(step)}`),
    `Replay it with explore(test, { replay: "${replay}" }).`,
  ];
  return new ExploreError(
    code,
    lines.join("\n"),
    replay,
    code === "failed" ? { cause: error } : {},
  );
}
