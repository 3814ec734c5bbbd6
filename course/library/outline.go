package main

var node = NewNode()

func handleExample(message Message) {
	// TODO
	node.Error(message, NotSupported, "the handler for "+message.Type+" is not written yet")
}

func main() {
	node.On("example", handleExample)
	node.Run()
}
