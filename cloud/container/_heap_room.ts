import { heapGuard } from "../../_internal/memory.ts";
import { ContainerError } from "./container_error.ts";

/**
 * The engine keeps each record in memory, so it takes only those that its next start can load.
 *
 * @throws {ContainerError} If the heap has no room for a request's record.
 */
export function checkHeapRoom(request: object): void {
  if (heapGuard.excessBytes(JSON.stringify(request).length) === 0) return;
  throw new ContainerError(
    "failed",
    "Cannot keep another record: the engine's heap is full. Remove containers, networks or volumes",
  );
}
