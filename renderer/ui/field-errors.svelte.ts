import { getContext, setContext } from 'svelte'
import type { FieldError } from '../../contract/api/problem-schema.ts'

const key = Symbol('fieldErrors')

/** What was refused of a form, each fault at the field that holds that part of the request. */
export class FieldErrors {
  #all = $state.raw<readonly FieldError[]>([])
  readonly #shown = new Set<string>()

  /** A field that shows the faults of `pointer`, until the returned function is called. */
  show(pointer: string): () => void {
    this.#shown.add(pointer)
    return () => this.#shown.delete(pointer)
  }

  at(pointer: string): string | undefined {
    const messages = this.#all.filter((error) => isAt(error, pointer)).map(({ message }) => message)
    return messages.length ? messages.join('; ') : undefined
  }

  /** Answers those that no field shows. */
  set(errors: readonly FieldError[]): FieldError[] {
    this.#all = errors
    return errors.filter((error) => ![...this.#shown].some((pointer) => isAt(error, pointer)))
  }
}

const isAt = (error: FieldError, pointer: string) =>
  error.pointer === pointer || error.pointer.startsWith(`${pointer}/`)

/** Of the form around a component; undefined where there is none. */
export const errorsOfForm = (): FieldErrors | undefined => getContext<FieldErrors | undefined>(key)

export const provideErrors = (): FieldErrors => setContext(key, new FieldErrors())
