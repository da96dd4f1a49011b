/** The parts of `web/crawler` that other units of the package use. Users cannot import this file. */
export { CRAWL } from "./_command.ts";
