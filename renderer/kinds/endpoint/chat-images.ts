export interface ChatImage {
  readonly name: string
  /** A JPEG image as a data: URL. */
  readonly url: string
}

/** Each request repeats all images of its conversation. */
export const maxImages = 8
export const maxImageSide = 1536

/**
 * Converts any image that the browser can decode to a small JPEG image. llama.cpp decodes neither WebP nor AVIF, and
 * ignores a photo's orientation and transparency. Rejects if the file is not such an image.
 */
export async function chatImage(file: File): Promise<ChatImage> {
  const bitmap = await createImageBitmap(file)
  const scale = Math.min(1, maxImageSide / Math.max(bitmap.width, bitmap.height))
  const canvas = document.createElement('canvas')
  canvas.width = Math.max(1, Math.round(scale * bitmap.width))
  canvas.height = Math.max(1, Math.round(scale * bitmap.height))
  const context = canvas.getContext('2d') as CanvasRenderingContext2D
  context.fillStyle = 'white'
  context.fillRect(0, 0, canvas.width, canvas.height)
  context.imageSmoothingQuality = 'high'
  context.drawImage(bitmap, 0, 0, canvas.width, canvas.height)
  bitmap.close()
  return { name: file.name, url: canvas.toDataURL('image/jpeg', 0.92) }
}
