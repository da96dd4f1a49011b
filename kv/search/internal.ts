/** What other units use of the search engine without loading it. */
export type { Hit, SearchRequest } from "./request.ts";
