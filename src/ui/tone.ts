/** The visual tone of a state. Each tone is a class in the style sheet. */
export type Tone = 'good' | 'waiting' | 'bad' | 'neutral'

export interface Labelled {
  readonly tone: Tone
  readonly label: string
}
