/** The parts of `web/request` that other units of the package use. Users cannot import this file. */
export { callHandler } from "./hand_over.ts";
