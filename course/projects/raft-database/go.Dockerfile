FROM golang:1.26-trixie
WORKDIR /app
COPY go.* *.go page.html ./
RUN go build -o server .
ENV HOST=0.0.0.0 PORT=4000 DATA=/data
CMD ["./server"]
