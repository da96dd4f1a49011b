/** How much memory the services may fill, and who gets how much of it. */
import { heapLimitBytes } from "../../_internal/memory.ts";
import type { Service } from "./service.ts";

/** Requests, statements and copies need room beside what is kept. */
const KEPT_SHARE = 0.5;

/** Returns the default memory for all services: half of the JavaScript heap. */
export function defaultMemoryBytes(): number {
  return Math.floor(heapLimitBytes() * KEPT_SHARE);
}

/** Divides memory by the services' shares. */
export function shareMemory(
  services: readonly Service[],
  totalBytes: number,
): Map<Service, number> {
  const shares = services.map((service) => service.memoryShare ?? 0);
  const sum = shares.reduce((before, share) => before + share, 0);
  return new Map(
    services.flatMap((service, index) =>
      shares[index]! > 0 ? [[service, Math.floor(totalBytes * shares[index]! / sum)]] : []
    ),
  );
}
