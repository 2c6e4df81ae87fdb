/** The rules that most records of features share. `base/wire/record-kind.ts` explains them. */
export const USUAL_RULES = {
  lifetime: "lasting",
  expiry: "never",
  isCompacted: false,
  isStored: true,
  quota: "catalog",
  reach: "everywhere",
  recovery: "republish",
} as const;
