export * from "./basic.ts";
export * from "./type.ts";
