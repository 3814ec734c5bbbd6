FROM golang:1.26-trixie
WORKDIR /app
COPY go.* ./
RUN go mod download
COPY *.go ./
RUN go build -o server .
ENV HOST=0.0.0.0 PORT=4001 DATA=/data
CMD ["./server"]
