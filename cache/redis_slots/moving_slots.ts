/** Sends a command and resolves to its reply. */
export type SendCommand = (name: string, ...args: (string | number)[]) => Promise<unknown>;

/**
 * For each `RedisCluster`, a `command()` that rejects with the first `TRYAGAIN` instead of waiting
 * for a slot to finish moving. It is for callers that can fall back on single-key commands.
 */
export const failFastCommands: WeakMap<object, SendCommand> = new WeakMap();
