import { tryReadRecords } from "../host/records.ts";
import type { Target } from "./session.ts";

/** Returns the words of a command that name forks, each with the service that it descends from. */
export function forksAmong(
  { folder, graph }: Pick<Target, "folder" | "graph">,
  words: readonly string[],
): Map<string, string> {
  const unknown = words.filter((word) => !graph.names.includes(word));
  const records = unknown.length > 0 ? tryReadRecords(folder) ?? [] : [];

  // The record of a fork comes after that of its original.
  const services = new Map<string | undefined, string | undefined>();
  const forks = new Map<string, string>();
  for (const { id, spec } of records) {
    const service = services.get(spec.forkOf);
    services.set(id, spec.service ?? service);
    if (service !== undefined && unknown.includes(spec.name)) forks.set(spec.name, service);
  }
  return forks;
}
