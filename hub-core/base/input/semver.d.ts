/** The semver package ships no types. These declarations cover the part that we use. */
declare module "semver/classes/range.js" {
  export default class Range {
    /** Throws if the range is invalid. */
    constructor(range: string);
    /** True if the version is valid and within the range. */
    test(version: string): boolean;
  }
}
