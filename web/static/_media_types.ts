/** The registry of media types. It has 150 KB, so it is loaded when the first file is sent. */
export { contentType } from "@std/media-types";
