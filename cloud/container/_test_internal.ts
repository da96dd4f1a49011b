/** The private parts of `cloud/container` that other units' tests use. */
export { MEDIA } from "./images/formats.ts";
export { digestOf } from "./images/image_store.ts";
