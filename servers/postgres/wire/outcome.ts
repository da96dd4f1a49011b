/** The result of work that has finished at once, or a promise if it has to wait. */
export type Outcome<T = void> = T | Promise<T>;

/** Goes on with a result: at once if it is there, and otherwise when it comes. */
export function andThen<T, R>(outcome: Outcome<T>, next: (value: T) => Outcome<R>): Outcome<R> {
  return outcome instanceof Promise ? outcome.then(next) : next(outcome);
}
