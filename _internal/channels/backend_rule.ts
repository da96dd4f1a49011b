/** The rule of the option `backend`. */
export const BACKEND = {
  expected: "a ChannelBackend",
  test: (value: unknown): boolean =>
    ["publish", "subscribe"].every((name) => typeof Object(value)[name] === "function"),
};
