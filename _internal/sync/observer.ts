/** The hooks through which `explore()` and `leaks()` see the primitives. Unused, each costs one test. */

/** A watcher of the primitives. */
export interface Observer {
  /** Sees an operation that has just begun, and returns the promise that its caller gets. */
  operation<Result>(verb: string, resource: object, promise: Promise<Result>): Promise<Result>;
  /** Runs a task of a group. It is called when the task is spawned, and its result when it starts. */
  task<Result>(name: string, run: () => Promise<Result>): () => Promise<Result>;
  /** Picks one of `count` alternatives, or leaves it to chance. */
  choose?(count: number): number | undefined;
}

/** The active observers, the oldest first. */
export const observers: Observer[] = [];

/** Shows an operation to the observers. */
export function observed<Result>(
  verb: string,
  resource: object,
  promise: Promise<Result>,
): Promise<Result> {
  for (let at = observers.length - 1; at >= 0; at--) {
    promise = observers[at]!.operation(verb, resource, promise);
  }
  return promise;
}
